package files

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// folderLock is discover.LockFile. That package imports this one.
const folderLock = "lock"

// TryLock locks a file until it's closed. It fails at once if another process has the lock.
func TryLock(f *os.File) error {
	const all = ^uint32(0)
	return windows.LockFileEx(windows.Handle(f.Fd()),
		windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, all, all, &windows.Overlapped{})
}

// TryLockShared locks a file against TryLock, and not against other shared locks. It fails at once if
// another process has the exclusive lock.
func TryLockShared(f *os.File) error {
	const all = ^uint32(0)
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_FAIL_IMMEDIATELY, 0, all, all, &windows.Overlapped{})
}

// IsLockHeld reports whether TryLock or TryLockShared failed since another process has the lock.
func IsLockHeld(err error) bool { return errors.Is(err, windows.ERROR_LOCK_VIOLATION) }

// OpenFolder opens the file whose lock stands for a folder.
func OpenFolder(dir string) (*os.File, error) {
	return os.OpenFile(filepath.Join(dir, folderLock), os.O_CREATE|os.O_RDWR, 0o600)
}

// AwaitLock locks a file, and blocks while another process has the lock.
func AwaitLock(f *os.File) error {
	const all = ^uint32(0)
	return windows.LockFileEx(windows.Handle(f.Fd()), windows.LOCKFILE_EXCLUSIVE_LOCK, 0, all, all, &windows.Overlapped{})
}

// ReleaseLock unlocks and closes a file. Closing isn't enough: a child between fork and exec
// holds every open file, and with it the lock.
func ReleaseLock(f *os.File) error { return f.Close() }
