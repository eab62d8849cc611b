package confined

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/workerdir"
)

const (
	// idleShare is the part of the elapsed time that a worker may use for free. An idle worker answers probes, and
	// would otherwise reach its limit after some days without a call.
	idleShare = 0.02
	// maxSockets bounds the folder of a worker's sockets, which lies in the host's run folder.
	maxSockets = 1 << 20
	// A sandbox that has got burst more tasks since the last look is looked at again after shortPause. Without
	// namespaces a loop of forks takes the room of other sandboxes until it's ended.
	burst      = 16
	shortPause = 20 * time.Millisecond
	// A sandbox that has run for less than a tick can have taken little, but it can have made a sparse file. It's
	// measured only after faintPause, since an ordinary worker runs that much for each probe.
	faintPause = 10 * time.Second
)

// Config says what a watchdog watches.
type Config struct {
	Worker  func() proc.ID // its PID isn't positive before it has started
	Census  *Census
	Room    *RoomWatch
	Private string // the worker's private folder
	Sockets string // the folder of its sockets, where it can add names for them
	Totals  Totals
	// Supervised says that the worker is trusted, and outlives the processes of its cells.
	Supervised bool
	// OnRollback is told why the processes of a cell are killed, just before they are.
	OnRollback func(excess error)
}

// Watchdog holds the processes of one worker to their totals. Without root the kernel limits only each process by
// itself, so the watchdog looks several times a second, and a total can be exceeded between two looks.
// It reads the processes of a busy worker itself. While no confined code runs, it reads nothing beyond the shared census.
type Watchdog struct {
	cfg        Config
	hasNewCall atomic.Bool
	excuses    atomic.Int32  // those that haven't ended
	wake       chan struct{} // capacity 1

	// Only Run uses the fields below.
	worker     proc.ID
	lookedAt   time.Time
	isBusy     bool
	tasks      int64 // at lookedAt
	meter      cpuMeter
	hasServed  bool          // a call has begun; start_timeout bounds the CPU time before that
	spent      time.Duration // since the last call began
	hasSpent   bool          // a cell was killed for its CPU time since then
	measureAt  time.Time     // the earliest time for the next look at memory and files
	wasBusy    bool          // since the last such look
	unmeasured time.Duration // the CPU time of confined code since then
	overdraft  overdraft
}

// NewWatchdog returns a watchdog for a worker that may be yet to start.
func NewWatchdog(cfg Config) *Watchdog {
	return &Watchdog{cfg: cfg, wake: make(chan struct{}, 1), isBusy: true, wasBusy: true}
}

// NoteCall says that a call begins, which gets the whole of Totals.CPU.
func (w *Watchdog) NoteCall() {
	if w.hasNewCall.Swap(true) {
		return
	}
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// WatchRoom has the container's memory watched for the cells of a supervised worker, until end is called. That must happen once.
func (w *Watchdog) WatchRoom() (end func()) {
	if !w.cfg.Supervised {
		return func() {}
	}
	w.cfg.Room.add(w, 1)
	return func() { w.cfg.Room.add(w, -1) }
}

// Excuse keeps CPU time from counting until end is called, which must happen once. The count then starts anew.
func (w *Watchdog) Excuse() (end func()) {
	w.excuses.Add(1)
	return func() {
		w.NoteCall() // first, so that no look counts the time since the one before it
		w.excuses.Add(-1)
	}
}

// Run returns the limit for which the worker must be ended, or nil when ctx ends.
func (w *Watchdog) Run(ctx context.Context) error {
	for sleep.For(ctx, minPause); ctx.Err() == nil; {
		t := w.cfg.Census.table()
		began, tasksBefore := time.Now(), w.tasks
		members := w.members(t)
		pause := pauseAfter(time.Since(began))
		if err := w.look(ctx, members); err != nil && ctx.Err() == nil {
			return err
		}
		switch {
		case w.tasks >= tasksBefore+burst:
			w.isBusy = true
			w.pause(ctx, shortPause)
		case w.isBusy:
			w.pause(ctx, pause)
		default:
			w.rest(ctx, t.expires)
		}
	}
	return nil
}

// pause waits beside a busy worker. The threads and programs of a cell can take memory after its call has ended.
func (w *Watchdog) pause(ctx context.Context, d time.Duration) {
	end := w.WatchRoom()
	defer end()
	sleep.For(ctx, d)
}

// rest waits for the next census, or until a call has had some time to run.
func (w *Watchdog) rest(ctx context.Context, until time.Time) {
	select {
	case <-w.wake:
		w.isBusy = true
		sleep.For(ctx, minPause)
	case <-time.After(time.Until(until)):
	case <-ctx.Done():
	}
}

// members returns nothing if the worker isn't there, or if the table has no news.
func (w *Watchdog) members(t *table) (members []process) {
	w.worker = w.cfg.Worker()
	switch {
	case w.worker.PID <= 0:
	case w.isBusy:
		members = t.presentMembersOf(w.worker)
	case t.began.After(w.lookedAt):
		members = t.membersOf(w.worker)
		w.isBusy = !slices.ContainsFunc(members, w.isWorker) // without a shim it may lead no session
	}
	if !slices.ContainsFunc(members, w.isWorker) {
		return nil
	}
	return members
}

func (w *Watchdog) isWorker(p process) bool { return p.ID == w.worker }

func (w *Watchdog) look(ctx context.Context, members []process) error {
	if len(members) == 0 {
		return nil
	}
	w.noteUse(members)
	if limit := int64(w.cfg.Totals.Tasks); limit > 0 && w.tasks > limit {
		excess := fmt.Errorf("its sandbox had %d processes and threads, more than limit_processes allows", w.tasks)
		return w.relieve(ctx, excess, limit, tasksOf)
	}
	if w.hasServed && w.cfg.Totals.CPU > 0 && w.spent > w.cfg.Totals.CPU {
		return w.relieveCPU(fmt.Errorf("its sandbox has used %s of CPU time since its last call began, more than sandbox_cpu_time allows", w.spent.Round(minPause)))
	}
	began := time.Now()
	if !w.mustMeasure(began) {
		return nil
	}
	w.wasBusy, w.unmeasured = false, 0
	defer func() { w.measureAt = time.Now().Add(pauseAfter(time.Since(began)) - minPause) }()
	held := holdingsOf(members, w.cfg.Private)
	if err := w.checkMemory(ctx, held); err != nil {
		return err
	}
	return w.checkFiles(ctx, held)
}

// mustMeasure is false for ever if no confined code runs, since nothing can grow then.
func (w *Watchdog) mustMeasure(now time.Time) bool {
	if w.wasBusy || w.unmeasured >= tick {
		return !now.Before(w.measureAt)
	}
	return w.unmeasured > 0 && now.Sub(w.measureAt) >= faintPause
}

// noteUse counts the tasks and the CPU time, and decides whether the worker is busy.
func (w *Watchdog) noteUse(members []process) {
	now, tasks := time.Now(), tasksOf(members)
	for _, p := range members {
		if !w.cfg.Supervised || !w.isWorker(p) {
			w.unmeasured += w.meter.exactSince(p)
		}
	}
	workerBefore := w.meter.last[w.worker].own
	used := w.meter.advance(members)
	free := time.Duration(idleShare * float64(now.Sub(w.lookedAt)))
	w.spent = max(w.spent+used-free, 0)
	if w.excuses.Load() > 0 {
		w.spent = 0
	}
	hasNewCall := w.hasNewCall.Swap(false)
	if hasNewCall {
		w.spent, w.hasServed, w.hasSpent = 0, true, false
	}
	if w.cfg.Supervised { // the trusted worker's answers to probes change nothing
		used -= w.meter.last[w.worker].own - workerBefore
	}
	w.isBusy = hasNewCall || !w.hasServed || used > max(free, tick) || tasks != w.tasks
	w.wasBusy = w.wasBusy || w.isBusy
	w.tasks, w.lookedAt = tasks, now
}

func tasksOf(members []process) (tasks int64) {
	for _, m := range members {
		tasks += int64(m.threads)
	}
	return tasks
}

func (w *Watchdog) checkMemory(ctx context.Context, held *holdings) error {
	limit := w.cfg.Totals.Memory
	if limit == 0 {
		return nil
	}
	memory := held.memory(limit)
	if memory <= limit {
		return nil
	}
	excess := fmt.Errorf("the processes of its sandbox had %d MiB together, more than limit_memory allows", memory>>20)
	return w.relieve(ctx, excess, limit, func(members []process) int64 { return holdingsOf(members, w.cfg.Private).memory(limit) })
}

func (w *Watchdog) checkFiles(ctx context.Context, held *holdings) error {
	if size, _ := workerdir.Size(w.cfg.Sockets, maxSockets); size > maxSockets { // it can make no folder there
		return errors.New("it has written too much into the folder that is meant for its sockets")
	}
	limit := w.cfg.Totals.Files
	if limit == 0 {
		return nil
	}
	allowed := max(limit, w.overdraft.ceiling)
	size, err := workerdir.Size(w.cfg.Private, allowed)
	if err != nil {
		return w.relieveFiles(ctx, fmt.Errorf("its files can't be measured for sandbox_folder_size: %w", err))
	}
	size += w.cfg.Totals.countedOf(held.unlinked)
	if size > allowed {
		return w.relieveFiles(ctx, fmt.Errorf("its files had more than the %d MiB that sandbox_folder_size allows", limit>>20))
	}
	w.overdraft.shrinkTo(size, limit)
	return nil
}
