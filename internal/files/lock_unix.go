//go:build unix

package files

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// TryLock locks a file until it's closed. It fails at once if another process has the lock.
func TryLock(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
}

// TryLockShared locks a file against TryLock, and not against other shared locks. It fails at once if
// another process has the exclusive lock.
func TryLockShared(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
}

// IsLockHeld reports whether TryLock or TryLockShared failed since another process has the lock.
func IsLockHeld(err error) bool { return errors.Is(err, unix.EWOULDBLOCK) }

// OpenFolder opens the file whose lock stands for a folder.
func OpenFolder(dir string) (*os.File, error) { return os.Open(dir) }

// AwaitLock locks a file, and blocks while another process has the lock.
func AwaitLock(f *os.File) error { return await(f, unix.LOCK_EX) }

// AwaitLockShared takes a shared lock, and blocks while another process has the exclusive lock.
func AwaitLockShared(f *os.File) error { return await(f, unix.LOCK_SH) }

func await(f *os.File, how int) error {
	for {
		err := unix.Flock(int(f.Fd()), how)
		if !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Unlock unlocks a file, and leaves it open.
func Unlock(f *os.File) error { return unix.Flock(int(f.Fd()), unix.LOCK_UN) }

// ReleaseLock unlocks and closes a file. Closing isn't enough: a child between fork and exec
// holds every open file, and with it the lock.
func ReleaseLock(f *os.File) error {
	return errors.Join(Unlock(f), f.Close())
}
