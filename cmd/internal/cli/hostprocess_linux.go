package cli

import (
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// hostProcess is the process of a host, held so that no other process with its pid can be signalled.
type hostProcess struct{ handle *proc.Handle }

// openProcess takes hold of the process that a record names. It fails with proc.ErrGone if that
// process has ended, even if another process has its pid now.
func openProcess(r assembly.Record) (*hostProcess, error) {
	if r.Boot != proc.BootID() {
		return nil, proc.ErrGone
	}
	h, err := proc.Open(proc.ID{PID: r.PID, Start: r.Start})
	if err != nil {
		return nil, err
	}
	return &hostProcess{h}, nil
}

func (h *hostProcess) terminate() error { return h.handle.Signal(unix.SIGTERM) }

func (h *hostProcess) exited(within time.Duration) bool { return h.handle.Exited(within) }

func (h *hostProcess) close() { h.handle.Close() }
