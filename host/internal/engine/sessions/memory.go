package sessions

import (
	"context"
	"slices"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// SetMemoryAt records that the session uses its memory, and that the worker m holds the current contents. Before a call
// runs on any other worker, that worker must load the memory. If m is nil, every worker must.
//
// From now on the session has AffinityHome: its calls wait for their home, and a new home restores the session.
func (s *Entry) SetMemoryAt(m *pool.Member) {
	s.mu.Lock()
	before, home := s.record, s.home
	s.usesMemory.Store(true)
	s.memoryAt = m
	s.record = s.withMemoryAffinity(before)
	after := s.record
	s.mu.Unlock()
	if before.Affinity != after.Affinity {
		s.pool.MoveHome(nil, home, after)
		s.pool.MoveHome(home, nil, before)
	}
}

// withMemoryAffinity returns the record with AffinityHome if the session uses its memory, and unchanged otherwise.
func (s *Entry) withMemoryAffinity(record driver.Session) driver.Session {
	if s.usesMemory.Load() {
		record.Affinity = driver.AffinityHome
	}
	return record
}

// isYetToWake reports whether the session has a memory that its recorded home must still load. It returns false if the
// affinity is hint and the memory is live on another worker of the pool.
func isYetToWake(record driver.Session, memory checkpoint.Record, home *pool.Member) bool {
	if !memory.Exists() || home == nil || memory.Worker == record.Home {
		return false
	}
	return record.Affinity != driver.AffinityHint || home.Pool().Member(memory.Worker) == nil
}

// memoryOf returns the checkpoint record of a session's memory, or the zero record if Engine.Memory is nil.
func (t *Table) memoryOf(s *Entry) checkpoint.Record {
	if t.engine.Memory == nil {
		return checkpoint.Record{}
	}
	return t.engine.Memory(s)
}

// Grants lists the grants of the session's calls and hooks that are on a worker, or about to be.
func (s *Entry) Grants() []*pool.Grant {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.running)
}

// UsesMemory reports whether the session has used its memory. It's false for a nil Entry.
func (s *Entry) UsesMemory() bool { return s != nil && s.usesMemory.Load() }

// awaitsLoad reports whether the session has a memory that isn't at its home.
func (s *Entry) awaitsLoad() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.UsesMemory() && s.home != nil && s.memoryAt != s.home
}

// Entry is the turn's session; nil for a nil Turn.
func (t *Turn) Entry() *Entry {
	if t == nil {
		return nil
	}
	return t.entry
}

// LoadHook returns the hook, with the given name, that makes the call's worker load the session's memory.
func (t *Turn) LoadHook(name string) Hook {
	payload := flag("restores", t.dueHook == driver.HookRestore)
	return Hook{Name: name, Session: t.entry.id, Epoch: t.epoch, Local: t.local, Payload: payload}
}

// NoteLoaded records the result of a LoadHook on m. If the worker reports that an earlier host didn't run the restore
// hook, that hook becomes due.
func (s *Entry) NoteLoaded(m *pool.Member, result []byte) {
	var awaitsRestore bool
	_ = msgpack.Unmarshal(result, &awaitsRestore) // The result is optional: an SDK may return nothing.
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.home != m:
	case awaitsRestore:
		s.transition(eventLoadFoundUnrestored)
	default:
		s.transition(eventLoadFoundRestored)
	}
}

// NoteLoaded calls [Entry.NoteLoaded] for the call that has waited for the load, and updates which hook is due before that
// call.
func (t *Turn) NoteLoaded(g *pool.Grant, result []byte) {
	t.entry.NoteLoaded(g.Member(), result)
	if at := t.entry.State(); at.home == g.Member() {
		t.dueHook, t.takenOverAt = at.dueHook(), 0
	}
}

// MoveHome makes m the session's home. The current home may be alive, but must hold no data of the session.
func (t *Turn) MoveHome(ctx context.Context, m *pool.Member) error {
	done, _ := t.entry.lockHome(nil)
	if done == nil { // Another call is already changing the home.
		return nil
	}
	at := t.entry.State()
	b := &binding{entry: t.entry, home: m, from: at.Record.Epoch, unlock: done}
	defer b.release()
	if at.home == m {
		return nil
	}
	record, err := b.write(ctx)
	if err != nil {
		return err
	}
	home := t.homeOf(record, m)
	return t.takeOver(record, home, home != nil)
}
