//go:build !linux

package cli

// isInit is false: only Linux has PID namespaces.
func isInit() bool { return false }

func runAsInit() int { return 1 }
