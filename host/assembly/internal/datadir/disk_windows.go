package datadir

import (
	"errors"

	"golang.org/x/sys/windows"

	"github.com/snakepit-go/snakepit/internal/members"
)

// DiskOf returns size and free space of the disk with a folder; the zero value:
// unknown.
func DiskOf(string) members.Disk { return members.Disk{} }

func isDiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL)
}
