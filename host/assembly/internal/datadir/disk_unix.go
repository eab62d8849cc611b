//go:build unix

package datadir

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/members"
)

// DiskOf returns size and free space of the disk with a folder; the zero value:
// unknown.
func DiskOf(dir string) members.Disk {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return members.Disk{}
	}
	block := uint64(st.Bsize) //nolint:gosec // it's never negative, and unsigned on some systems
	return members.Disk{Free: st.Bavail * block, Size: st.Blocks * block}
}

func isDiskFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
