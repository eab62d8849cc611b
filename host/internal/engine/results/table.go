package results

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MaxNamed is how many named calls a table has, running and ended.
const MaxNamed = 100_000

// Table finds calls by their ids.
type Table struct {
	entries sync.Map // by id
	named   atomic.Int64
	room    atomic.Int64 // bytes
	jobRoom atomic.Int64 // the bytes that running jobs may hold beyond their windows
}

// Call describes an entry's call.
type Call struct {
	ID, Tool   string
	Session    driver.SessionID
	Stream     bool
	Named      bool
	IsDeclared bool          // its caller has asked for the declared form
	IsWhole    bool          // its caller hasn't; with neither, that isn't known
	Digest     uint64        // of its pool and arguments; zero: not known
	Run        uint64        // is driver.Place.Run
	FirstChunk uint64        // the number of the first chunk that its writer gives
	TTL        time.Duration // for how long its end is kept
	// IsJob says that the call never waits for a reader, and keeps its chunks for later readers.
	IsJob bool
	// Cancel stops it when its last caller has left; nil: nothing runs.
	Cancel func(cause error)
	// Fetch starts the entry's writer when the first reader comes, and makes TTL run from Add. It's nil
	// if the writer runs already.
	Fetch func(*Entry)
}

// NewTable makes a table that keeps so many bytes of ended calls. Of the calls beyond that, it
// keeps only the fact that they have run.
func NewTable(bytes int64) *Table {
	t := &Table{}
	t.jobRoom.Store(bytes)
	t.room.Store(bytes)
	return t
}

// Find returns nil for an id that the table doesn't have.
func (t *Table) Find(id string) *Entry {
	found, _ := t.entries.Load(id)
	e, _ := found.(*Entry)
	return e
}

// HasRoom fails with rate_limited when no named call may be added. No id is forgotten early, since
// its call could then run twice.
func (t *Table) HasRoom() error {
	if t.named.Load() < MaxNamed {
		return nil
	}
	e := errdefs.New(errdefs.RateLimited, "the host remembers %d calls by their ids already", MaxNamed)
	e.Hint = "try again later, or lower the knob result_ttl"
	return e
}

// Add returns the entry with the call's id, and reports whether the entry is new.
func (t *Table) Add(c Call) (e *Entry, added bool) {
	e = &Entry{Call: c, table: t, first: c.FirstChunk}
	e.mu.Lock()
	defer e.mu.Unlock()
	if other, found := t.entries.LoadOrStore(c.ID, e); found {
		first, _ := other.(*Entry)
		return first, false
	}
	if c.Named {
		t.named.Add(1)
	}
	if c.Fetch != nil {
		e.expiry = time.AfterFunc(c.TTL, e.Forget)
	}
	return e, true
}

// EndedOf lists the entries of some sessions' calls that have ended, here or in a worker that keeps the end.
func (t *Table) EndedOf(sessions []string) (ended []*Entry) {
	sessions = slices.Sorted(slices.Values(sessions))
	for _, found := range t.entries.Range {
		e, _ := found.(*Entry)
		_, isListed := slices.BinarySearch(sessions, string(e.Session))
		if hasEnded, _ := e.Outcome(); isListed && (hasEnded || e.Fetch != nil) {
			ended = append(ended, e)
		}
	}
	return ended
}

// Close forgets all entries.
func (t *Table) Close() {
	for _, found := range t.entries.Range {
		e, _ := found.(*Entry)
		e.Forget()
	}
}
