package plugin

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// end kills the process and reports whether it did. It checks pid, start time and token again
// before the signal.
func (o *Orphan) end() bool {
	p, err := proc.Open(proc.ID{PID: o.PID, Start: o.Start})
	if err != nil {
		o.Alive = !errors.Is(err, proc.ErrGone)
		return false
	}
	defer p.Close()
	return o.endHeld(p)
}

// endHeld does the work of end for a process whose pidfd is open. Another host may be ending the
// process at the same moment, and then its environment is gone before the process is.
func (o *Orphan) endHeld(p *proc.Handle) bool {
	if !o.recorded && proc.Getenv(o.PID, tokenVariable) != o.Token {
		o.Alive = !p.Exited(sweepWait) // a process that lives on no longer carries the token
		return false
	}
	if err := p.Signal(unix.SIGKILL); err != nil {
		o.Alive = !errors.Is(err, proc.ErrGone)
		return false
	}
	o.Alive = !p.Exited(sweepWait)
	return true
}
