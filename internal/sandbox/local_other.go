//go:build !linux

package sandbox

// isRemote needn't know, since only Linux has sandboxes.
func isRemote(string) bool { return false }
