package fsm

import (
	"sync"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Watch tells of changes in the state machine. It holds ids, never rows: the receiver reads
// the present row. On a nil Watch the state's calls do nothing. Each of its channels has capacity 1.
type Watch struct {
	self          string        // changes of this node's sessions are told
	OwnersChanged chan struct{} // receives when TakeOwners has something new
	NodesChanged  chan struct{} // receives when a node or its offers have changed
	EventsChanged chan struct{} // receives when TakeEvents has something new
	Nonce         string        // of the node's start, whose registration begins the events; set before Raft starts

	mu      sync.Mutex // guards all below
	touched map[driver.SessionID]struct{}
	all     bool // a snapshot was restored, so any session may have changed
	told    bool // the node's start is registered, so what happens now is news
	events  []Event
	stopped map[string]uint64 // the last start of each node that has ended in order
}

func newWatch(self string) *Watch {
	return &Watch{self: self, touched: map[driver.SessionID]struct{}{}, stopped: map[string]uint64{}, OwnersChanged: make(chan struct{}, 1), NodesChanged: make(chan struct{}, 1), EventsChanged: make(chan struct{}, 1)}
}

// noteNodes notes that a node or its offers changed.
func (w *Watch) noteNodes() {
	if w != nil {
		signal(w.NodesChanged)
	}
}

// noteOwner notes that a session has another owner, if the node owned it or owns it now.
func (w *Watch) noteOwner(id driver.SessionID, before, after Owner) {
	if w == nil {
		return
	}
	if before.Node != w.self && after.Node != w.self {
		return
	}
	w.mu.Lock()
	w.touched[id] = struct{}{}
	w.mu.Unlock()
	signal(w.OwnersChanged)
}

// noteAll notes that any session and any node may have changed.
func (w *Watch) noteAll() {
	if w == nil {
		return
	}
	w.mu.Lock()
	w.all = true
	w.mu.Unlock()
	signal(w.OwnersChanged)
	signal(w.NodesChanged)
}

// TakeOwners gives the sessions noted since the last call. If all is true, any session may have
// changed.
func (w *Watch) TakeOwners() (touched map[driver.SessionID]struct{}, all bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	touched, all = w.touched, w.all
	w.touched, w.all = map[driver.SessionID]struct{}{}, false
	return touched, all
}

// signal sends on a channel of capacity 1, unless a signal waits there already.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
