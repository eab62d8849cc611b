package confined

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/workerdir"
)

const (
	// grace is how long a supervisor has to end a cell's processes.
	grace = 2 * time.Second
	// attempts is how often cells are killed for one excess of tasks or memory.
	attempts = 2
	// maxOverdrafts is how often cells are killed for a folder that stays over its limit.
	maxOverdrafts = 3
	// overdraftSlack is room for the small files that a cell makes by the way, such as a library's cache.
	overdraftSlack = 1 << 20
	// maxMeasured is the size at which the measuring of a folder ends.
	maxMeasured = 1 << 50
)

// overdraft lets a folder stay over its limit without growing, so that its session can delete files.
type overdraft struct {
	ceiling int64 // zero while the folder is within its limit
	count   int   // how often it has grown since it last was
}

func (o *overdraft) shrinkTo(size, limit int64) {
	if size <= limit {
		*o = overdraft{}
		return
	}
	o.ceiling = min(o.ceiling, size+overdraftSlack)
}

// relieve kills the processes of a supervised worker's cell. It returns excess if what measure gives stays above
// limit or doubles, and for any other worker.
func (w *Watchdog) relieve(ctx context.Context, excess error, limit int64, measure func([]process) int64) error {
	var first int64
	for range attempts {
		if len(w.killCell(excess)) == 0 {
			return excess
		}
		for end := time.Now().Add(grace); time.Now().Before(end) && ctx.Err() == nil; sleep.For(ctx, shortPause) {
			amount := measure(w.cfg.Census.table().presentMembersOf(w.worker))
			if first == 0 {
				first = amount
			}
			if amount <= limit {
				return nil
			}
			if amount > 2*first {
				return excess
			}
		}
	}
	return excess
}

// relieveCPU returns excess if the time is used up again before the next call.
func (w *Watchdog) relieveCPU(excess error) error {
	if w.hasSpent || len(w.killCell(excess)) == 0 {
		return excess
	}
	w.spent, w.hasSpent = 0, true
	return nil
}

// relieveFiles kills what writes, and accepts the files that are there by then. It removes the folders that lie too
// deep, since anything could grow unseen in them.
func (w *Watchdog) relieveFiles(ctx context.Context, excess error) error {
	if !w.cfg.Supervised || w.overdraft.count == maxOverdrafts {
		return excess
	}
	told := excess
	if errors.Is(excess, workerdir.ErrTooDeep) {
		told = fmt.Errorf("%w, so the deeper ones are removed", excess)
	}
	killed := w.killCell(told)
	for end := time.Now().Add(grace); len(killed) > 0 && time.Now().Before(end) && ctx.Err() == nil; {
		killed = slices.DeleteFunc(killed, proc.Gone)
		sleep.For(ctx, shortPause) // the supervisor then ends their children
	}
	size, err := workerdir.Trim(w.cfg.Private, maxMeasured)
	if err != nil || size > maxMeasured {
		return excess
	}
	size += w.cfg.Totals.countedOf(holdingsOf(w.cfg.Census.table().presentMembersOf(w.worker), w.cfg.Private).unlinked)
	w.overdraft = overdraft{ceiling: size + overdraftSlack, count: w.overdraft.count + 1}
	w.overdraft.shrinkTo(size, w.cfg.Totals.Files)
	return nil
}

// killCell kills the children of the supervisor, and returns them. One of them runs the cells. The supervisor ends
// what that one has started, but for the copy that has the variables from before the cell.
func (w *Watchdog) killCell(excess error) (killed []proc.ID) {
	if !w.cfg.Supervised {
		return nil
	}
	supervisor, ok := readProcess(supervisorOf(w.worker.PID))
	if !ok || supervisor.session != w.worker.PID {
		return nil
	}
	w.cfg.OnRollback(excess) // first, so that the worker is told before it replaces any of these children
	var children []proc.ID
	for _, pid := range childrenOf(supervisor.PID) {
		if child, ok := readProcess(pid); ok && child.parent == supervisor.PID {
			children = append(children, child.ID)
		}
	}
	if proc.Gone(w.worker) || proc.Gone(supervisor.ID) { // their pids may have named others meanwhile
		return nil
	}
	for _, child := range children {
		proc.Kill(child) // it may have ended by itself
	}
	w.isBusy, w.wasBusy = true, true
	return children
}
