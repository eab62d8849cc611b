package plugin

// reapLeftGuard waits in the background for a guard that outlives its launcher, and would stay a zombie in a program
// that goes on. Nothing can wait for this goroutine, which ends with the guard.
func reapLeftGuard(wait func() error) {
	go func() { _ = wait() }()
}
