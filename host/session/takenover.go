package session

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

// capableTracking says that a worker knows which sessions its adapter has. It takes the flag
// takenOverFlag in the restore hook and the save hook, and the close hook of a session that has moved.
const (
	capableTracking = "tracks_sessions"
	takenOverFlag   = "taken_over"
)

func tracksSessions(m *pool.Member) bool {
	worker := m.Worker()
	return worker != nil && slices.Contains(worker.Description().Capabilities, capableTracking)
}

// mayBeAbsent reports whether the last host may have died after the home had closed the session, or before the
// home had restored it. The load of a memory finds that out by itself. The session's mutex is held.
func (s *Entry) mayBeAbsent() bool {
	return s.isTakenOver && s.dueHook == "" && !s.UsesMemory()
}

// readDueHook notes which hook runs before the call on the session's home. The session's mutex is held.
func (t *Turn) readDueHook() {
	t.dueHook, t.mayBeAbsent = t.entry.dueHook, t.entry.mayBeAbsent()
	if t.mayBeAbsent {
		t.dueHook = driver.HookRestore
	}
}

// takesDueHook reports whether the hook that is due is sent to m. A worker that doesn't track its sessions
// would restore a session that it has.
func (t *Turn) takesDueHook(m *pool.Member) bool {
	return m.HasHook(t.dueHook) && (!t.mayBeAbsent || tracksSessions(m))
}
