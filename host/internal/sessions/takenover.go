package sessions

import (
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

// takenOverAt returns a non-zero epoch if it's unknown whether the home still holds the session, because an earlier host
// may have died in the middle of a move: after the close hook, or before the restore hook. It's the epoch since which
// the session is at that home. It's zero for a session with a memory, whose load finds that out. The session's mutex is
// held.
func (s *Entry) takenOverAt() uint64 {
	if s.homeIs != homeInherited || s.UsesMemory() {
		return 0
	}
	return s.lastEpoch
}

// readDueHook notes which hook runs before the call on the session's home. The session's mutex is held.
func (t *Turn) readDueHook() {
	t.dueHook, t.takenOverAt = t.entry.dueHook(), t.entry.takenOverAt()
	if t.takenOverAt != 0 {
		t.dueHook = driver.HookRestore
	}
}

// takesDueHook reports whether the hook that is due is sent to m. A worker that doesn't track its sessions
// would restore a session that it has.
func (t *Turn) takesDueHook(m *pool.Member) bool {
	return m.HasHook(t.dueHook) && (t.takenOverAt == 0 || tracksSessions(m))
}
