package fsm

import (
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Machine is the state machine: Raft applies its log to it, and local reads look at it. It
// stops for good at the first entry that it doesn't know. Then it changes nothing more and
// gives no snapshot, so that Raft can't compact the entry away.
type Machine struct {
	halt  func(error) // called once, when it stops; it doesn't block
	knows uint32      // the highest version of the rules that it follows

	mu      sync.RWMutex // guards all below
	state   *state
	stopped error
	waiting map[chan struct{}]uint64 // the index of the entry that each channel waits for

	offered atomic.Pointer[offered] // what NodeTools found last
}

// New makes an empty machine that follows the rules up to a version. halt is called once,
// when the machine stops. It mustn't block.
func New(rules uint32, halt func(error)) *Machine {
	return &Machine{halt: halt, knows: rules, state: newState(), waiting: map[chan struct{}]uint64{}}
}

// WatchNode has the machine tell of changes that concern a node. It's called before Raft
// starts.
func (m *Machine) WatchNode(id string) *Watch {
	m.state.watch = newWatch(id)
	return m.state.watch
}

// WatchOverrides gives a channel that receives after the knobs of pools have changed. It
// has room for one value. It's called before Raft starts.
func (m *Machine) WatchOverrides() <-chan struct{} {
	m.state.overridden = make(chan struct{}, 1)
	return m.state.overridden
}

// Apply implements [raft.FSM]. It gives the outcomes of the entry's commands, a []Outcome,
// or the error that stopped the machine.
func (m *Machine) Apply(log *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped != nil {
		return m.stopped
	}
	entry, err := DecodeEntry(log.Data)
	if err == nil {
		err = knownTo(m.knows, entry.GetVersion())
	}
	if err != nil {
		m.stopped = errdefs.Wrap(errdefs.ReasonOf(err), err, "the registry stops before entry %d of its log", log.Index)
		m.halt(m.stopped)
		return m.stopped
	}
	outcomes := m.state.apply(entry, log.Index, log.Term)
	m.endWaits()
	return outcomes
}

// endWaits closes the channels of waits for entries that are applied now.
func (m *Machine) endWaits() {
	for there, index := range m.waiting {
		if index <= m.state.index {
			close(there)
			delete(m.waiting, there)
		}
	}
}

// WaitFor returns a channel that is closed once the entry at an index is applied. The
// caller calls leave when it needn't wait any longer.
func (m *Machine) WaitFor(index uint64) (there chan struct{}, leave func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	there = make(chan struct{})
	if m.state.index >= index {
		close(there)
		return there, func() {}
	}
	m.waiting[there] = index
	return there, func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.waiting, there)
	}
}

// Snapshot implements [raft.FSM].
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	s, err := m.Copy()
	if err != nil {
		return nil, err // s would be an interface that holds nil
	}
	return s, nil
}

// Copy is the registry as it is now. It fails once the machine has stopped.
func (m *Machine) Copy() (*Snapshot, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.stopped != nil {
		return nil, m.stopped
	}
	return &Snapshot{m.state.clone()}, nil
}

// Restore implements [raft.FSM]. When it fails, nothing has changed.
func (m *Machine) Restore(source io.ReadCloser) error {
	s, err := readState(source)
	if err == nil {
		err = knownTo(m.knows, s.level())
	}
	if errdefs.ReasonOf(err) == errdefs.VersionMismatch {
		m.halt(err) // Raft would ask for it again, and not say why
	}
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	s.watch, s.overridden = m.state.watch, m.state.overridden
	s.catalogue = m.state.catalogue + 1
	s.reuseTables(m.state)
	m.state = s
	m.endWaits()
	s.watch.noteAll()
	signal(s.overridden)
	return nil
}

// Session finds a session. The error is session_not_found or session_expired.
func (m *Machine) Session(id driver.SessionID) (*Session, *errdefs.Error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.find(id)
}

// Sessions lists all sessions, in no order.
func (m *Machine) Sessions() []*Session {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]*Session, 0, len(m.state.sessions))
	for _, s := range m.state.sessions {
		all = append(all, s)
	}
	return all
}

// CountUnsaved counts the sessions that have driver.UnsavedKey, and all sessions. It reads each session.
func (m *Machine) CountUnsaved() (unsaved, all int) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, s := range m.state.sessions {
		if _, is := s.Values[driver.UnsavedKey]; is {
			unsaved++
		}
	}
	return unsaved, len(m.state.sessions)
}

// Processes lists the records of all processes, in no order.
func (m *Machine) Processes() []driver.ProcessRecord {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]driver.ProcessRecord, 0, len(m.state.processes))
	for _, p := range m.state.processes {
		record := *p
		record.Unverified = m.state.unverified(p)
		all = append(all, record)
	}
	return all
}

// Process returns the record of a worker's process, or nil if there is none.
func (m *Machine) Process(worker driver.WorkerID) *driver.ProcessRecord {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.processes[worker]
}

// Generation is the present generation of epochs.
func (m *Machine) Generation() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.generation
}

// Index returns the index of the last entry of commands that was applied.
func (m *Machine) Index() uint64 {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.index
}

// Level returns the version of the rules that all nodes know, and the cluster's id. The id is empty
// until the cluster has been named.
func (m *Machine) Level() (level uint32, cluster string) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.level(), m.state.cluster
}

// Member returns the row of a node, or nil if there is none.
func (m *Machine) Member(id string) *Member {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.nodes[id]
}

// Members lists all nodes, sorted by id.
func (m *Machine) Members() []*Member {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]*Member, 0, len(m.state.nodes))
	for _, id := range slices.Sorted(maps.Keys(m.state.nodes)) {
		all = append(all, m.state.nodes[id])
	}
	return all
}
