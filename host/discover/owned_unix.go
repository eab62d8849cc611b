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

// haveOtherOwners reports whether a folder, or a link in its place, and a file both exist and belong to two users.
func haveOtherOwners(folder, file string) bool {
	var a, b syscall.Stat_t
	return syscall.Lstat(folder, &a) == nil && syscall.Stat(file, &b) == nil && a.Uid != b.Uid
}
