package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

// capableTracking says that a worker knows which sessions its adapter has. It takes the argument
// taken_over in the restore hook and the save hook, and the close hook of a session that has moved.
const capableTracking = "tracks_sessions"

func tracksSessions(m *pool.Member) bool {
	worker := m.Worker()
	return worker != nil && slices.Contains(worker.Description().Capabilities, capableTracking)
}

// takenOverAt is the epoch since which the session is at its home, if an earlier host may have died after the home had closed the
// session, or before the home had restored it. Otherwise it's zero, as for a session with a memory, whose load
// finds that out. The session's mutex is held.
func (s *Entry) takenOverAt() uint64 {
	if !s.isTakenOver || s.dueHook != "" || s.UsesMemory() {
		return 0
	}
	return s.lastEpoch
}

// readDueHook notes which hook runs before the call on the session's home. The session's mutex is held.
func (t *Turn) readDueHook() {
	t.dueHook, t.takenOverAt = t.entry.dueHook, t.entry.takenOverAt()
	if t.takenOverAt != 0 {
		t.dueHook = driver.HookRestore
	}
}

// takesDueHook reports whether the hook that is due is sent to m. A worker that doesn't track its sessions
// would restore a session that it has.
func (t *Turn) takesDueHook(m *pool.Member) bool {
	return m.HasHook(t.dueHook) && (t.takenOverAt == 0 || tracksSessions(m))
}
