//go:build unix

package discover

import (
	"io/fs"
	"os"
	"syscall"
)

// IsOwn reports whether a file belongs to this user.
func IsOwn(st fs.FileInfo) bool {
	sys, ok := st.Sys().(*syscall.Stat_t)
	return ok && int(sys.Uid) == os.Getuid()
}
