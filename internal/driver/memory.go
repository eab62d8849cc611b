package driver

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/overdue"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxMemoryProcesses is far above the number of workers that one host has.
const maxMemoryProcesses = 100_000

// MemoryRegistry is a Registry, a ProcessRegistry and a StateRegistry in memory, for a host
// without a cluster. Its content is lost when the process ends. It's safe for concurrent
// use.
type MemoryRegistry struct {
	max int

	mu        sync.Mutex // guards all below
	sessions  map[SessionID]Session
	states    map[SessionID]map[string]StateValue
	processes map[WorkerID]ProcessRecord
	epoch     uint64
	expired   *ExpiredSessions
}

// NewMemoryRegistry returns an empty registry for at most limit sessions (zero: 100,000). It
// remembers as many expired ones.
func NewMemoryRegistry(limit int) *MemoryRegistry {
	limit = cmp.Or(max(limit, 0), defaults.MaxSessions)
	return &MemoryRegistry{
		max:       limit,
		sessions:  map[SessionID]Session{},
		states:    map[SessionID]map[string]StateValue{},
		processes: map[WorkerID]ProcessRecord{},
		expired:   NewExpiredSessions(limit),
	}
}

// OpenSession implements [Registry].
func (r *MemoryRegistry) OpenSession(ctx context.Context, s Session) (Session, error) {
	if err := ValidateSessionID(s.ID); err != nil {
		return Session{}, err
	}
	if err := s.Availability.Validate(); err != nil {
		return Session{}, err
	}
	if err := s.Affinity.Validate(); err != nil {
		return Session{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if known, ok := r.sessions[s.ID]; ok {
		return copied(known), nil
	}
	if len(r.sessions) >= overdue.Raise(ctx, r.max) {
		return Session{}, SessionQuota(r.max)
	}
	r.expired.Remove(s.ID)
	return r.put(s), nil
}

// Session implements [Registry].
func (r *MemoryRegistry) Session(_ context.Context, id SessionID) (Session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.find(id)
}

// BindSession implements [Registry].
func (r *MemoryRegistry) BindSession(_ context.Context, id SessionID, home WorkerID, from uint64) (Session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, err := r.find(id)
	if err != nil {
		return Session{}, err
	}
	if s.Epoch != from {
		return Session{}, errdefs.New(errdefs.Conflict, "session %q is at epoch %d, not %d", names.Cut(string(id)), s.Epoch, from)
	}
	s.Home = home
	return r.put(s), nil
}

// SetSessionPool gives a session another pool, no home, and a new epoch. It fails with fenced for another epoch than the session's.
func (r *MemoryRegistry) SetSessionPool(id SessionID, epoch uint64, pool string) (Session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s, err := r.find(id)
	if err != nil {
		return Session{}, err
	}
	if s.Epoch != epoch {
		return Session{}, EpochFenced(id, s.Epoch, epoch)
	}
	return r.put(s.MovedTo(pool)), nil
}

// CloseSession implements [Registry].
func (r *MemoryRegistry) CloseSession(_ context.Context, id SessionID, expired bool) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, known := r.sessions[id]
	delete(r.sessions, id)
	delete(r.states, id)
	if known && expired {
		r.expired.Add(id)
	}
	return nil
}

// Sessions implements [Registry].
func (r *MemoryRegistry) Sessions(context.Context) ([]Session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Collect(maps.Values(r.sessions))
	for i := range all {
		all[i] = copied(all[i])
	}
	slices.SortFunc(all, func(a, b Session) int { return strings.Compare(string(a.ID), string(b.ID)) })
	return all, nil
}

// ClaimProcess implements [ProcessRegistry].
func (r *MemoryRegistry) ClaimProcess(_ context.Context, p ProcessRecord) (ProcessRecord, error) {
	if err := p.Validate(); err != nil {
		return ProcessRecord{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.processes[p.Worker]; !known && len(r.processes) >= maxMemoryProcesses {
		return ProcessRecord{}, errdefs.New(errdefs.QueueFull, "there are %d records of processes already", maxMemoryProcesses)
	}
	r.epoch++
	p.Epoch = r.epoch
	r.processes[p.Worker] = p
	return p, nil
}

// ReleaseProcess implements [ProcessRegistry].
func (r *MemoryRegistry) ReleaseProcess(_ context.Context, worker WorkerID) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.processes, worker)
	return nil
}

// Processes implements [ProcessRegistry].
func (r *MemoryRegistry) Processes(context.Context) ([]ProcessRecord, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := slices.Collect(maps.Values(r.processes))
	slices.SortFunc(all, func(a, b ProcessRecord) int { return strings.Compare(string(a.Worker), string(b.Worker)) })
	return all, nil
}

// put records s under the next epoch. The mutex is held.
func (r *MemoryRegistry) put(s Session) Session {
	r.epoch++
	s.Epoch = r.epoch
	r.sessions[s.ID] = copied(s)
	return copied(s)
}

// find returns a session, or why there is none. The mutex is held.
func (r *MemoryRegistry) find(id SessionID) (Session, error) {
	if s, ok := r.sessions[id]; ok {
		return copied(s), nil
	}
	if r.expired.Has(id) {
		return Session{}, SessionExpired(id)
	}
	return Session{}, SessionNotFound(id)
}

func copied(s Session) Session {
	s.Metadata = maps.Clone(s.Metadata)
	return s
}
