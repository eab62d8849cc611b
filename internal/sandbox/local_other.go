//go:build !linux

package sandbox

// isLocal needn't know, since only Linux has sandboxes.
func isLocal(string) bool { return true }
