package sessions

import (
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// SavedKept is how long a node keeps the saved bytes of a session that hasn't been
	// moved to it yet.
	SavedKept = 15 * time.Second
	// maxSavedBytes is the limit of all saved bytes together.
	maxSavedBytes = 256 << 20
)

// savedStore keeps what workers of other nodes have saved of sessions that are about to be
// moved to this node.
type savedStore struct {
	maxBytes int // limit for one session
	limit    int // number of sessions

	mu    sync.Mutex // guards all below
	byID  map[driver.SessionID]savedEntry
	bytes int
}

type savedEntry struct {
	driver.SavedSession

	until time.Time
}

func newSavedStore(maxBytes, limit int) *savedStore {
	return &savedStore{maxBytes: maxBytes, limit: limit, byID: map[driver.SessionID]savedEntry{}}
}

// Keep stores what another node's worker has saved of a session that is about to be moved
// here. No bytes remove what was stored. Errors: payload_too_large; queue_full.
func (t *Table) Keep(s driver.SavedSession) error { return t.saved.put(s, time.Now()) }

func (st *savedStore) put(s driver.SavedSession, now time.Time) error {
	if len(s.Saved) > st.maxBytes {
		return errdefs.New(errdefs.PayloadTooLarge, "%d bytes were saved of the session; at most %d", len(s.Saved), st.maxBytes)
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	st.remove(s.ID)
	if len(s.Saved) == 0 {
		return nil
	}
	if !st.hasRoom(s) {
		st.purgeLocked(now)
	}
	if !st.hasRoom(s) {
		return errdefs.New(errdefs.QueueFull, "what was saved of %d sessions is kept already", len(st.byID))
	}
	st.byID[s.ID] = savedEntry{s, now.Add(SavedKept)}
	st.bytes += len(s.Saved)
	return nil
}

func (st *savedStore) hasRoom(s driver.SavedSession) bool {
	return len(st.byID) < st.limit && st.bytes+len(s.Saved) <= maxSavedBytes
}

// take removes and returns what was saved of a session. It returns nil when the move hasn't
// been made yet (the record's epoch isn't higher than at the save), when the session has a
// home already, and when the bytes were kept for longer than SavedKept.
func (st *savedStore) take(record driver.Session) []byte {
	st.mu.Lock()
	defer st.mu.Unlock()
	e, ok := st.byID[record.ID]
	if !ok || record.Epoch <= e.Epoch {
		return nil
	}
	st.remove(record.ID)
	if record.Home != "" || time.Now().After(e.until) {
		return nil
	}
	return e.Saved
}

// purge forgets what has been kept for longer than SavedKept.
func (st *savedStore) purge(now time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.purgeLocked(now)
}

func (st *savedStore) purgeLocked(now time.Time) {
	for id, e := range st.byID {
		if now.After(e.until) {
			st.remove(id)
		}
	}
}

func (st *savedStore) remove(id driver.SessionID) {
	st.bytes -= len(st.byID[id].Saved)
	delete(st.byID, id)
}
