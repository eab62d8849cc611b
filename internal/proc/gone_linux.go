package proc

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Gone reports whether a process has verifiably ended: its pid is free, or another process has
// it, or it only waits to be reaped. It reports false for a process that this user may not
// look at.
func Gone(id ID) bool {
	if id.PID <= 0 {
		return false
	}
	fd, err := unix.PidfdOpen(id.PID, 0)
	if errors.Is(err, unix.ESRCH) {
		return true
	}
	if err != nil {
		return false
	}
	defer func() { _ = unix.Close(fd) }() // nothing was written
	now, err := Read(id.PID)
	if err == nil {
		return now.ID != id || now.Dead()
	}
	return ended(fd) // Read also fails for a process that is hidden from this user
}

func ended(pidfd int) bool {
	fds := []unix.PollFd{{Fd: int32(pidfd), Events: unix.POLLIN}} //nolint:gosec // a descriptor is small
	n, _ := unix.Poll(fds, 0)                                     // after an error the process doesn't count as ended
	return n > 0
}
