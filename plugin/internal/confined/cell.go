package confined

import (
	"slices"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// runningCell has the processes of a supervised sandbox. It's empty while the interpreter has no standby, as during a
// rollback: the interpreter then has the only copy of the variables.
type runningCell struct {
	ending     []process // those that a rollback ends, with the interpreter first
	setApart   []process // the interpreter's standby, and the writers of its checkpoints
	onRollback func(excess error)
}

func (w *Watchdog) readCell() cell {
	worker := w.cfg.Worker()
	if worker.PID <= 0 {
		return runningCell{}
	}
	supervisor, ok := readProcess(supervisorOf(worker.PID))
	if !ok || supervisor.session != worker.PID {
		return runningCell{}
	}
	c := cellAmong(readChildren(supervisor, nil))
	if proc.Gone(worker) || proc.Gone(supervisor.ID) { // their pids may have named others meanwhile
		return runningCell{}
	}
	c.onRollback = w.cfg.OnRollback
	return c
}

// cellAmong takes the children of a supervisor: the interpreter, and the orphans of its cells.
func cellAmong(supervised []process) (c runningCell) {
	isSetApart := func(p process) bool { return p.isSetApart }
	at := slices.IndexFunc(supervised, func(p process) bool { return slices.ContainsFunc(readChildren(p, nil), isSetApart) })
	if at < 0 {
		return c
	}
	roots := append([]process{supervised[at]}, slices.DeleteFunc(slices.Clone(supervised), isSetApart)...)
	c.ending = withDescendants(roots, func(parent process) (ending []process) {
		for _, child := range readChildren(parent, nil) {
			if child.isSetApart {
				c.setApart = append(c.setApart, child)
			} else {
				ending = append(ending, child)
			}
		}
		return ending
	})
	return c
}

// growth implements cell. A program that the cell has started counts only as far as it's larger than the standby.
func (c runningCell) growth() (bytes int64) {
	resident := func(p process) int64 {
		_, status := liveThread(p.PID)
		return number(status["RssAnon"]) << 10
	}
	var before int64
	for _, p := range c.setApart {
		before = max(before, resident(p))
	}
	for _, p := range c.ending {
		bytes += max(resident(p)-before, 0)
	}
	return bytes
}

// unshared implements cell. The interpreter shares all that earlier cells have made with its standby.
func (c runningCell) unshared() (bytes int64) {
	for _, p := range c.ending {
		if tid, _ := liveThread(p.PID); tid != 0 {
			bytes += number(fieldsOf(tid, "smaps_rollup")["Private_Dirty"]) << 10
		}
	}
	return bytes
}

// stop implements cell. The supervisor would end the interpreter's children too, but they would grow until it has.
func (c runningCell) stop(excess error) {
	c.onRollback(excess) // first, so that the worker is told before it replaces the interpreter
	proc.Kill(c.ending[0].ID)
	for _, p := range c.ending[1:] {
		if now, ok := readProcess(p.PID); ok && !now.isSetApart { // a new standby may have been set apart since
			proc.Kill(p.ID)
		}
	}
}
