//go:build unix

package memorystore

import (
	"errors"

	"golang.org/x/sys/unix"
)

const canSyncFolders = true

// diskSpace returns the free bytes and the size of the disk with a folder; both zero: unknown.
func diskSpace(dir string) (free, size int64) {
	var st unix.Statfs_t
	if err := unix.Statfs(dir, &st); err != nil {
		return 0, 0
	}
	block := uint64(st.Bsize)                                 //nolint:gosec // it's never negative, and unsigned on some systems
	return int64(st.Bavail * block), int64(st.Blocks * block) //nolint:gosec // no disk has 2^63 bytes
}

func isDiskFull(err error) bool {
	return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT)
}
