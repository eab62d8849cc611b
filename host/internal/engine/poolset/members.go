package poolset

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// WorkerHasEnded reports whether a worker's process is gone. One that is still being reattached isn't.
func WorkerHasEnded(m *pool.Member) bool {
	if w := m.Worker(); w != nil {
		return pool.IsDone(w.Done())
	}
	return !m.Pool().Alive(m) && m.Worker() == nil // It may have become ready, and begun to drain, meanwhile.
}

// HasSessionHooks reports whether a worker's adapter has any hook of sessions. Session resources imply the close hook.
func HasSessionHooks(m *pool.Member) bool {
	worker := m.Worker()
	return worker != nil && len(driver.HooksOf(worker.Description().Capabilities)) > 0
}
