package boltfile

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// inheritable is false because Windows refuses a second lock of the same range, even to its owner, and can't
// rename an open file. So the check's lock ends before bbolt's lock begins.
const inheritable = false

// lockOffset is the byte that bbolt locks.
const lockOffset = 1<<32 - 1

func tryLock(f *os.File, mode lockMode) (bool, error) {
	flags := uint32(windows.LOCKFILE_FAIL_IMMEDIATELY)
	if mode == exclusive {
		flags |= windows.LOCKFILE_EXCLUSIVE_LOCK
	}
	at := &windows.Overlapped{Offset: lockOffset, OffsetHigh: lockOffset}
	err := windows.LockFileEx(windows.Handle(f.Fd()), flags, 0, 1, 0, at)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return false, nil
	}
	return err == nil, os.NewSyscallError("LockFileEx", err)
}

// unlock does nothing: no child process shares the handle, so closing it is enough.
func unlock(*os.File) {}
