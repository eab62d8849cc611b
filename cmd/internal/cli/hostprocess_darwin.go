package cli

import (
	"errors"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// zombie is SZOMB of sys/proc.h.
const zombie = 5

type hostProcess = timedProcess

func openProcess(r assembly.Record) (*hostProcess, error) { return openTimedProcess(r, processStart) }

func processStart(pid int) (time.Time, error) {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	switch {
	case errors.Is(err, unix.EIO) || errors.Is(err, unix.ESRCH): // x/sys gives EIO for an empty answer
		return time.Time{}, proc.ErrGone
	case err != nil:
		return time.Time{}, err
	case info.Proc.P_stat == zombie:
		return time.Time{}, proc.ErrGone
	}
	return time.Unix(info.Proc.P_starttime.Unix()), nil
}
