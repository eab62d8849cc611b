package sessions

import (
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// takenOverAt returns the epoch since which the session has been at its home, if it's unknown whether that home still
// holds the session. That is unknown for an inherited home, because the earlier host may have died in the middle of a
// move: after the close hook, or before the restore hook. Otherwise takenOverAt returns zero. It also returns zero for a
// session with a memory, since the load hook settles the question. The session's mutex is held.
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

// takesDueHook reports whether m gets the hook that is due. The worker's adapter must have the hook. An inherited home
// must also track its sessions, or it would restore a session that it already holds.
func (t *Turn) takesDueHook(m *pool.Member) bool {
	return m.HasHook(t.dueHook) && (t.takenOverAt == 0 || tracksSessions(m))
}
