//go:build !linux && !darwin

package cli

import (
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hostProcess stands for a process that can't be held here.
type hostProcess struct{}

// openProcess refuses: a pid alone may be another process's by now.
func openProcess(r assembly.Record) (*hostProcess, error) {
	e := errdefs.New(errdefs.Conflict, "this system can't verify that process %d is still the host", r.PID)
	e.Hint = "press Ctrl-C where the host runs, or send it SIGTERM"
	return nil, e
}

func (h *hostProcess) terminate() error { return nil }

func (h *hostProcess) exited(time.Duration) bool { return false }

func (h *hostProcess) close() {}
