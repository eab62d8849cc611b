package fsm

// EventKind is what has happened in an [Event].
type EventKind string

// The kinds of events.
const (
	NodeJoined       EventKind = "node_joined"
	NodeUp           EventKind = "node_up"      // it had been lost
	NodeRestarted    EventKind = "node_started" // a new start of a node that wasn't lost
	NodeDraining     EventKind = "node_draining"
	NodePausing      EventKind = "node_pausing"
	NodeStopped      EventKind = "node_stopped" // it ended in order: it had drained, and left no process
	NodeDown         EventKind = "node_down"    // it was lost
	NodeLeft         EventKind = "node_left"
	NodeForgotten    EventKind = "node_forgotten"
	LeaderChanged    EventKind = "leader_changed"
	SessionsTaken    EventKind = "sessions_taken_over" // from a node that is down
	SessionsMoved    EventKind = "sessions_moved"      // by their owner
	maxPendingEvents           = 1000
)

// Event is a change that people who look after a cluster want to know of. It has no time, because
// the state machine has no clock.
type Event struct {
	Kind     EventKind
	Node     string // id of the node that it's about, or that sessions came from
	Name     string // that node's name
	To       string // id of the node that sessions went to
	ToName   string
	Sessions int // how many were moved
	Homes    int // how many of them had a worker, with what they kept in its memory
	// Planned says that a change of the leader, or sessions that were taken over, are no
	// failure: the former leader or owner ends in order, and nothing was in its memory.
	Planned bool
}

// TakeEvents gives the events since the last call, oldest first. They begin with the
// registration of this start of the node, since what the log had before is no news. If more than
// 1,000 events wait, the oldest are dropped.
func (w *Watch) TakeEvents() []Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	taken := w.events
	w.events = nil
	return taken
}

// noteEvent adds an event. Moves between the same nodes that come one after the other are
// one event.
func (w *Watch) noteEvent(e Event) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.told {
		return
	}
	defer signal(w.EventsChanged)
	if last := len(w.events) - 1; e.Sessions > 0 && last >= 0 {
		if l := &w.events[last]; l.Kind == e.Kind && l.Node == e.Node && l.To == e.To {
			l.Sessions += e.Sessions
			l.Homes += e.Homes
			l.Planned = l.Planned && e.Planned
			return
		}
	}
	if len(w.events) >= maxPendingEvents {
		w.events = w.events[1:]
	}
	w.events = append(w.events, e)
}

// noteStart begins the events with the registration of this start of the node.
func (w *Watch) noteStart(m Member) {
	if w == nil || m.ID != w.self || m.Nonce != w.Nonce {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told = true
}

// noteStatus adds the event for a node's new status. before is the node's former row, or nil for a
// new node.
func (s *state) noteStatus(before, now *Member) {
	e := Event{Node: now.ID, Name: now.Name}
	switch {
	case before == nil:
		e.Kind = NodeJoined
	case before.Status == now.Status && before.Incarnation == now.Incarnation:
		return
	case now.Status == StatusUp && before.Status == StatusDown && !s.watch.HasStopped(before):
		e.Kind = NodeUp
	case now.Status == StatusDown && s.endsInOrder(before):
		e.Kind = NodeStopped
		s.watch.noteStop(before)
	case now.Status == StatusUp && before.Incarnation != now.Incarnation:
		e.Kind = NodeRestarted
	default:
		e.Kind = map[Status]EventKind{StatusUp: NodeUp, StatusDraining: NodeDraining, StatusPausing: NodePausing, StatusDown: NodeDown, StatusLeft: NodeLeft}[now.Status]
	}
	s.watch.noteEvent(e)
}

// noteMove tells that a session has another owner.
func (s *state) noteMove(kind EventKind, was *Session, to Owner) {
	e := Event{Kind: kind, Node: was.Owner.Node, To: to.Node, Sessions: 1}
	if was.Home != "" {
		e.Homes = 1
	}
	if m := s.nodes[e.Node]; m != nil {
		e.Name = m.Name
		e.Planned = e.Homes == 0 && m.Incarnation == was.Owner.Incarnation && s.watch.HasStopped(m)
	}
	if m := s.nodes[e.To]; m != nil {
		e.ToName = m.Name
	}
	s.watch.noteEvent(e)
}

// endsInOrder reports whether a node that goes down was stopped, and not lost. A node that
// stops drains first, and erases its records of processes when its workers have ended.
func (s *state) endsInOrder(m *Member) bool {
	if m.Status != StatusDraining {
		return false
	}
	for _, p := range s.processes {
		if p.Owner.Node == m.ID {
			return false
		}
	}
	return true
}

// noteStop remembers that a start of a node has ended in order.
func (w *Watch) noteStop(m *Member) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped[m.ID] = m.Incarnation
}

// forgetStop is called for a node whose record is erased.
func (w *Watch) forgetStop(node string) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.stopped, node)
}

// HasStopped reports whether this start of a node, or a later start, has ended in order, as far
// as this node has seen it.
func (w *Watch) HasStopped(m *Member) bool {
	if w == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stopped[m.ID] >= m.Incarnation
}
