package sessions

import (
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// departedKept is how long a host keeps the departed sessions that the previous host passed on in an upgrade. A session
// that this node doesn't own by then belongs to another node.
const departedKept = 5 * time.Minute

// passedSession is a session that a host took off its home, and didn't restore before an upgrade.
type passedSession struct {
	ID    driver.SessionID `msgpack:"id"`
	Epoch uint64           `msgpack:"epoch"`
	Saved []byte           `msgpack:"saved"` // the save hook's result; nil: nothing was saved
}

// departedStore keeps the sessions that the previous host passed on in an upgrade, until this host owns them.
type departedStore struct {
	mu    sync.Mutex // guards all below
	byID  map[driver.SessionID]passedSession
	owned chan *Entry // gets each session once this host owns it; buffered for all of them
}

// ExportDeparted encodes, for the next host in an upgrade, the sessions that were taken off their homes and not yet
// restored, with their saved bytes.
func (t *Table) ExportDeparted() []byte {
	all := t.departed.all()
	t.byID.Range(func(_, v any) bool {
		if s, ok := v.(*Entry); ok && s.State().Open() && (s.NeedsHome() || s.Saved() != nil) {
			record := s.State().Record
			all = append(all, passedSession{ID: s.id, Epoch: record.Epoch, Saved: s.Saved()})
		}
		return true
	})
	data, _ := msgpack.Marshal(all) // Every field has an encoding.
	return data
}

// ImportDeparted loads the data from the previous host's ExportDeparted. It must be called before any session is in the
// table. The returned channel gets each imported session that needs a home, once this node owns the session.
func (t *Table) ImportDeparted(data []byte) (homeless <-chan *Entry, err error) {
	var all []passedSession
	if err := msgpack.Unmarshal(data, &all); err != nil || len(all) == 0 {
		return nil, err
	}
	st := &t.departed
	st.mu.Lock()
	defer st.mu.Unlock()
	st.byID, st.owned = make(map[driver.SessionID]passedSession, len(all)), make(chan *Entry, len(all))
	for _, d := range all {
		st.byID[d.ID] = d
	}
	time.AfterFunc(departedKept, st.forget)
	return st.owned, nil
}

func (st *departedStore) all() (all []passedSession) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for _, d := range st.byID {
		all = append(all, d)
	}
	return all
}

// take removes and returns what the previous host has passed on for a session. It reports false if there is nothing, or if
// the session has had another home since, which shows in an epoch below staysSince.
func (st *departedStore) take(id driver.SessionID, staysSince uint64) (passedSession, bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	d, ok := st.byID[id]
	delete(st.byID, id)
	return d, ok && d.Epoch >= staysSince
}

// noteOwned queues a session that the previous host has passed on, so that it gets a home. If the queue is full, the
// session's next call finds the home.
func (st *departedStore) noteOwned(s *Entry) {
	st.mu.Lock()
	owned := st.owned
	st.mu.Unlock()
	if owned == nil || !s.hasDeparted() {
		return
	}
	select {
	case owned <- s:
	default:
	}
}

func (st *departedStore) forget() {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.byID, st.owned = nil, nil
}

func (s *Entry) hasDeparted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.departedAt != 0
}
