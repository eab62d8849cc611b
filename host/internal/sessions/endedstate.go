package sessions

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// endedStates keeps the state of a session that has ended, for as long as its close hook runs.
//
// The registry forgets a session before its home is told, so that no closer waits for a worker. The
// hook reads and changes a copy of the state instead, which is dropped after the hook.
type endedStates struct {
	states driver.StateRegistry // nil: the registry keeps none
	copies sync.Map             // endedKey to *endedState
}

// endedKey tells a session from a later session with the same id.
type endedKey struct {
	id    driver.SessionID
	epoch uint64
}

// keep copies the state of a session that is about to end. The copy lasts until drop is called.
// Nothing is kept if the registry has no state of the session. The hook then gets the registry's
// own error.
func (k *endedStates) keep(ctx context.Context, id driver.SessionID, epoch uint64) (drop func()) {
	if k.states == nil {
		return func() {}
	}
	state, err := k.states.State(ctx, id)
	if err != nil {
		return func() {}
	}
	c := newEndedState(state)
	k.copies.Store(endedKey{id, epoch}, c)
	return func() { k.copies.CompareAndDelete(endedKey{id, epoch}, c) }
}

// find returns the copy of a session's state, or nil if none is kept.
func (k *endedStates) find(id driver.SessionID, epoch uint64) *endedState {
	v, _ := k.copies.Load(endedKey{id, epoch})
	c, _ := v.(*endedState)
	return c
}

// endedState is a copy of the state of one session, which has ended or is in a Trial.
// Its methods ignore the id and the epoch that they get.
type endedState struct {
	mu      sync.Mutex                   // guards the fields below
	state   map[string]driver.StateValue // replaced by each change, and never modified
	version uint64                       // the highest so far
}

func newEndedState(state map[string]driver.StateValue) *endedState {
	c := &endedState{state: state}
	for _, v := range state {
		c.version = max(c.version, v.Version)
	}
	return c
}

// State implements [driver.StateRegistry].
func (c *endedState) State(context.Context, driver.SessionID) (map[string]driver.StateValue, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state, nil
}

// SetState implements [driver.StateRegistry].
func (c *endedState) SetState(ctx context.Context, _ driver.SessionID, _ uint64, changes ...driver.StateChange) (version uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := checkLimits(ctx, c.state, changes); err != nil {
		return 0, err
	}
	next := map[string]driver.StateValue{}
	maps.Copy(next, c.state)
	for _, change := range changes {
		if had := next[change.Key].Version; change.Compare && had != change.Expected {
			return 0, errdefs.New(errdefs.Conflict, "key %q is at version %d, not %d", names.Cut(change.Key), had, change.Expected)
		}
		if change.Delete {
			delete(next, change.Key)
			continue
		}
		next[change.Key] = driver.StateValue{Bytes: change.Value, Version: c.version + 1}
	}
	c.state = next
	c.version++
	return c.version, nil
}

// checkLimits makes the changes in a scratch registry, so that a copy has the limits of every state.
// The scratch registry has versions of its own, so none are compared there.
func checkLimits(ctx context.Context, state map[string]driver.StateValue, changes []driver.StateChange) error {
	scratch := driver.NewMemoryRegistry(1)
	s, err := scratch.OpenSession(ctx, driver.Session{ID: "scratch"})
	if err != nil {
		return err
	}
	for name, v := range state {
		if _, err := scratch.SetState(ctx, s.ID, s.Epoch, driver.StateChange{Key: name, Value: v.Bytes}); err != nil {
			return err
		}
	}
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Compare = false
	}
	_, err = scratch.SetState(ctx, s.ID, s.Epoch, changes...)
	return err
}
