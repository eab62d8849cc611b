//go:build unix

package embed

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// lock locks a file until it's closed. It fails at once if another process has the
// lock.
func lock(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
}

// lockShared locks a file against lock, and not against other shared locks.
func lockShared(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
}

// isHeld reports whether lock or lockShared failed since another process has the lock.
func isHeld(err error) bool { return errors.Is(err, unix.EWOULDBLOCK) }

// openToLock opens a folder for lock.
func openToLock(dir string) (*os.File, error) { return os.Open(dir) }

// awaitLock locks a file, and blocks while another process has the lock.
func awaitLock(f *os.File) error {
	for {
		err := unix.Flock(int(f.Fd()), unix.LOCK_EX)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

func isDiskFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}

// unlock unlocks and closes a file. Closing isn't enough: a child between fork and exec
// holds every open file, and with it the lock.
func unlock(f *os.File) error {
	return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.Close())
}
