package sessions

import (
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// SavedKept is how long a node keeps the saved bytes of a session that hasn't been
	// moved to it yet.
	SavedKept = 15 * time.Second
	// maxSavedBytes is the limit of all saved bytes together.
	maxSavedBytes = 256 << 20
)

// savedStore keeps the save hooks' results that other nodes send ahead, for sessions that are about to move to this node.
type savedStore struct {
	maxBytes int // the most bytes kept for one session
	limit    int // the most sessions kept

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

// Keep stores the save hook's result that another node sends ahead, for a session that is about to move here. An empty
// s.Saved deletes the stored result. Errors: payload_too_large; queue_full.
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

// take removes and returns a session's saved bytes. It returns nil if the move hasn't been made yet (the record's epoch is
// no higher than at the save), if the session already has a home, or if the bytes are older than SavedKept.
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
