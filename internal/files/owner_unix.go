//go:build unix

package files

import "syscall"

// SameOwner reports whether two paths exist and belong to one user.
func SameOwner(a, b string) bool {
	var first, second syscall.Stat_t
	return syscall.Stat(a, &first) == nil && syscall.Stat(b, &second) == nil && first.Uid == second.Uid
}
