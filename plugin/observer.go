package plugin

import "github.com/snakepit-go/snakepit/internal/driver"

// An Observer learns what only the launcher sees. Its methods are called from any goroutine.
type Observer interface {
	// WorkerStarted is called before a worker's process is launched.
	WorkerStarted(pool string, id driver.WorkerID)
	// WorkerReported takes the arguments of a worker's call of [driver.Report], unchecked.
	WorkerReported(pool string, id driver.WorkerID, report []byte) error
	// WorkerEnded is called after the last report of a worker that had been ready.
	WorkerEnded(pool string, id driver.WorkerID)
	// ShimDied is called when a shim or its guard has died.
	ShimDied(err error)
}

type noObserver struct{}

func (noObserver) WorkerStarted(string, driver.WorkerID)                {}
func (noObserver) WorkerReported(string, driver.WorkerID, []byte) error { return nil }
func (noObserver) WorkerEnded(string, driver.WorkerID)                  {}
func (noObserver) ShimDied(error)                                       {}

// Shims is the number of shims that keep this launcher's workers.
func (l *Launcher) Shims() int {
	if s, ok := l.spawner.(interface{ count() int }); ok {
		return s.count()
	}
	return 0
}
