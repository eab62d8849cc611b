//go:build unix

package boltfile

import (
	"os"

	"github.com/snakepit-go/snakepit/internal/files"
)

// inheritable is true because a lock that is taken here is the lock that bbolt takes on the same descriptor.
// So the file is never unlocked between the check and its use.
const inheritable = true

func tryLock(f *os.File, mode lockMode) (bool, error) {
	try := files.TryLockShared
	if mode == exclusive {
		try = files.TryLock
	}
	err := try(f)
	if files.IsLockHeld(err) {
		return false, nil
	}
	return err == nil, os.NewSyscallError("flock", err)
}

func unlock(f *os.File) {
	_ = files.Unlock(f) // It fails only for a closed file.
}
