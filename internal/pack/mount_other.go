//go:build !linux

package pack

// isNoExec isn't needed here, since packs are for Linux.
func isNoExec(string) bool { return false }
