package hardware

import (
	"bytes"
	"context"
	"errors"
	"os/exec"
	"sync"
	"time"
)

const (
	// patience bounds how long one of the drivers' programs may take. They never end when the
	// driver is stuck.
	patience = 5 * time.Second
	// maxOutput bounds what is read of a program's output.
	maxOutput = 1 << 20
)

var (
	errMissing = errors.New("it isn't on PATH")
	errSlow    = errors.New("it didn't answer in time")
)

// unkillable has the programs that go on after SIGKILL, since the driver doesn't let them end.
// Another run would hang as well, and each start of a worker may ask for a run.
var unkillable sync.Map //nolint:gochecknoglobals // all detectors share the driver

// output runs a program and returns its standard output. It returns in time even when the
// program can't be killed.
func output(ctx context.Context, name string, args ...string) (string, error) {
	path, err := exec.LookPath(name)
	if err != nil {
		return "", errMissing
	}
	if _, still := unkillable.Load(path); still {
		return "", errSlow
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var out bounded
	cmd := exec.CommandContext(ctx, path, args...) //nolint:gosec // one of the few programs that this package names
	cmd.Stdout = &out
	cmd.WaitDelay = time.Second
	if err := cmd.Start(); err != nil {
		return "", err
	}
	ended := make(chan error, 1)
	time.AfterFunc(0, func() { ended <- cmd.Wait() }) // Wait blocks for as long as the program is in state D
	select {
	case err = <-ended:
	case <-ctx.Done():
		select {
		case <-ended:
		case <-time.After(2 * cmd.WaitDelay):
			unkillable.Store(path, true)
			time.AfterFunc(0, func() {
				<-ended
				unkillable.Delete(path)
			})
		}
		return "", errSlow
	}
	return out.buf.String(), err
}

// bounded keeps the beginning of what is written to it.
type bounded struct{ buf bytes.Buffer }

func (b *bounded) Write(p []byte) (int, error) {
	if room := maxOutput - b.buf.Len(); room > 0 {
		b.buf.Write(p[:min(len(p), room)])
	}
	return len(p), nil
}
