// Package sessionstate is internal to Snakepit. It has the wire format of the host tools for a session's state, and
// a private copy of a state, which serves the close hook of an ended session and a worker on trial.
package sessionstate

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Copy is the state of one session outside the registry, for a hook whose writes must not last.
// Its methods ignore the id and the epoch that they get.
type Copy struct {
	mu      sync.Mutex                   // guards the fields below
	state   map[string]driver.StateValue // replaced by each change, and never modified
	version uint64                       // the highest so far
}

// NewCopy returns a copy that begins with state. It never modifies that map.
func NewCopy(state map[string]driver.StateValue) *Copy {
	c := &Copy{state: state}
	for _, v := range state {
		c.version = max(c.version, v.Version)
	}
	return c
}

// State implements [driver.StateRegistry].
func (c *Copy) State(context.Context, driver.SessionID) (map[string]driver.StateValue, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state, nil
}

// SetState implements [driver.StateRegistry].
func (c *Copy) SetState(ctx context.Context, _ driver.SessionID, _ uint64, changes ...driver.StateChange) (version uint64, err error) {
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
