package memorystore

import (
	"errors"

	"golang.org/x/sys/windows"
)

const canSyncFolders = false

// diskSpace returns zeros, which mean that the disk's free bytes and size are unknown.
func diskSpace(string) (free, size int64) { return 0, 0 }

func isDiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL)
}
