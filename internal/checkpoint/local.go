package checkpoint

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Local is a driver.MemoryRegistry that also keeps a Record with each session. It serves hosts that
// keep no registry on disk, and tests of the engine. It's safe for concurrent use.
type Local struct {
	*driver.MemoryRegistry

	// mu guards records. It's also held for each write to a session in MemoryRegistry and each read
	// of a state, so that the check of an epoch stays true, and half a copy is never seen.
	mu      sync.RWMutex
	records map[driver.SessionID]Record
}

// NewLocal returns an empty registry for at most maxSessions sessions (zero: 100,000).
func NewLocal(maxSessions int) *Local {
	return &Local{MemoryRegistry: driver.NewMemoryRegistry(maxSessions), records: map[driver.SessionID]Record{}}
}

// Memories gives the records of the sessions' memory.
func (l *Local) Memories() Registry { return localMemories{l} }

// OpenSession implements driver.Registry.
func (l *Local) OpenSession(ctx context.Context, s driver.Session) (driver.Session, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.MemoryRegistry.OpenSession(ctx, s)
}

// BindSession implements driver.Registry.
func (l *Local) BindSession(ctx context.Context, id driver.SessionID, home driver.WorkerID, from uint64) (driver.Session, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.MemoryRegistry.BindSession(ctx, id, home, from)
}

// CloseSession implements driver.Registry. It forgets the session's record too.
func (l *Local) CloseSession(ctx context.Context, id driver.SessionID, expired bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.records, id)
	return l.MemoryRegistry.CloseSession(ctx, id, expired)
}

// State implements driver.StateRegistry.
func (l *Local) State(ctx context.Context, id driver.SessionID) (map[string]driver.StateValue, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.MemoryRegistry.State(ctx, id)
}

// SetState implements driver.StateRegistry.
func (l *Local) SetState(ctx context.Context, id driver.SessionID, epoch uint64, changes ...driver.StateChange) (version uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.MemoryRegistry.SetState(ctx, id, epoch, changes...)
}

// localMemories is the Registry of a Local.
type localMemories struct{ *Local }

// Row implements Registry.
func (l localMemories) Row(id driver.SessionID) (Row, bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.row(id)
}

// Rows implements Registry.
func (l localMemories) Rows() []Row {
	l.mu.RLock()
	defer l.mu.RUnlock()
	rows := make([]Row, 0, len(l.records))
	for id := range l.records {
		if row, ok := l.row(id); ok {
			rows = append(rows, row)
		}
	}
	return rows
}

// Manifests implements Registry.
func (l localMemories) Manifests() []Hash {
	l.mu.RLock()
	defer l.mu.RUnlock()
	named := make([]Hash, 0, len(l.records))
	for _, record := range l.records {
		named = append(named, record.Manifest)
	}
	return named
}

// Consistent implements Registry. Reads are never behind.
func (localMemories) Consistent(context.Context) error { return nil }

// SetMemory implements Registry.
func (l localMemories) SetMemory(ctx context.Context, id driver.SessionID, epoch uint64, from Hash, next Record) error {
	return l.change(ctx, id, epoch, func(r Record) (Record, error) { return r.Replace(id, from, next) })
}

// KeepsPatches implements Registry.
func (localMemories) KeepsPatches() bool { return true }

// PatchMemory implements Registry.
func (l localMemories) PatchMemory(ctx context.Context, id driver.SessionID, epoch uint64, from Version, change Patch, next Record) error {
	return l.change(ctx, id, epoch, func(r Record) (Record, error) { return r.Amend(id, from, change, next) })
}

func (l localMemories) change(ctx context.Context, id driver.SessionID, epoch uint64, next func(Record) (Record, error)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := l.sessionAt(ctx, id, epoch); err != nil {
		return err
	}
	record, err := next(l.records[id])
	if err != nil {
		return err
	}
	l.records[id] = record
	return nil
}

// SetNodes implements Registry.
func (l localMemories) SetNodes(ctx context.Context, id driver.SessionID, manifest Hash, nodes []string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, err := l.Session(ctx, id); err != nil {
		return err
	}
	record, err := l.records[id].WithNodes(id, manifest, nodes)
	if err != nil {
		return err
	}
	l.records[id] = record
	return nil
}

// CopySession implements Registry.
func (l localMemories) CopySession(ctx context.Context, from driver.SessionID, epoch uint64, to driver.SessionID) (driver.Session, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s, err := l.sessionAt(ctx, from, epoch)
	if err != nil {
		return driver.Session{}, err
	}
	if _, err := l.Session(ctx, to); err == nil {
		return driver.Session{}, CopyExists(to)
	}
	s.ID, s.Home, s.OpenedAt = to, "", time.Now()
	copied, err := l.MemoryRegistry.OpenSession(ctx, s)
	if err != nil {
		return driver.Session{}, err
	}
	if record := l.records[from]; record.Exists() {
		l.records[to] = record.ForCopy()
	}
	return copied, l.copyState(ctx, from, copied)
}

// SetPool implements Registry.
func (l localMemories) SetPool(_ context.Context, id driver.SessionID, epoch uint64, pool string) (driver.Session, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.SetSessionPool(id, epoch, pool)
}

// row finds a session with its record. mu is held.
func (l localMemories) row(id driver.SessionID) (Row, bool) {
	s, err := l.Session(context.Background(), id)
	if err != nil {
		return Row{}, false
	}
	return Row{Record: l.records[id].Clone(), Session: id, Pool: s.Pool, Home: s.Home, Epoch: s.Epoch, Owner: s.Owner.Node}, true
}

// sessionAt finds a session, and fails with fenced if the session has another epoch. mu is held.
func (l localMemories) sessionAt(ctx context.Context, id driver.SessionID, epoch uint64) (driver.Session, error) {
	s, err := l.Session(ctx, id)
	if err == nil && s.Epoch != epoch {
		err = driver.EpochFenced(id, s.Epoch, epoch)
	}
	return s, err
}

// copyState gives a new session the state of another. One write has room for a whole state. mu is held.
func (l localMemories) copyState(ctx context.Context, from driver.SessionID, to driver.Session) error {
	state, err := l.MemoryRegistry.State(ctx, from)
	if err != nil || len(state) == 0 {
		return err
	}
	changes := make([]driver.StateChange, 0, len(state))
	for key, value := range state {
		changes = append(changes, driver.StateChange{Key: key, Value: value.Bytes})
	}
	_, err = l.MemoryRegistry.SetState(ctx, to.ID, to.Epoch, changes...)
	return err
}
