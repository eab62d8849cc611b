package sandbox

import (
	"errors"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Package unix lacks this one.
const zfsMagic = 0x2fc12fc1

// isRemote reports whether path or a folder above it lies on a file system that may ask another machine or program.
func isRemote(path string) bool {
	for {
		var system unix.Statfs_t
		err := unix.Statfs(path, &system)
		leadsNowhere := errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP)
		if !leadsNowhere && !isLocalKind(uint32(system.Type)) { //nolint:gosec // the numbers have 32 bits
			return true
		}
		parent := filepath.Dir(path)
		if parent == path {
			return false
		}
		path = parent
	}
}

func isLocalKind(kind uint32) bool {
	switch kind {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.BCACHEFS_SUPER_MAGIC, zfsMagic,
		unix.OVERLAYFS_SUPER_MAGIC, unix.SQUASHFS_MAGIC, unix.EROFS_SUPER_MAGIC_V1, unix.TMPFS_MAGIC, unix.RAMFS_MAGIC,
		unix.PROC_SUPER_MAGIC, unix.SYSFS_MAGIC:
		return true
	}
	return false
}
