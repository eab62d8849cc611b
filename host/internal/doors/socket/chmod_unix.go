//go:build unix && !linux

package socket

import (
	"os"

	"golang.org/x/sys/unix"
)

// chmodSocket sets a socket's mode.
func chmodSocket(path string, mode os.FileMode) error {
	return os.NewSyscallError("chmod", unix.Fchmodat(unix.AT_FDCWD, path, uint32(mode), unix.AT_SYMLINK_NOFOLLOW))
}
