package sessions

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessionstate"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// endedStates keeps the state of a session that has ended, for as long as its close hook runs.
//
// The registry deletes a session before the close hook runs, so that a close never waits for a worker. The hook therefore
// reads and changes a copy of the state, which is dropped after the hook.
type endedStates struct {
	states driver.StateRegistry // nil: the registry stores no session state
	copies sync.Map             // endedKey to *sessionstate.Copy
}

// endedKey identifies an ended session. The epoch distinguishes it from a later session with the same id.
type endedKey struct {
	id    driver.SessionID
	epoch uint64
}

// keep copies the state of a session that is about to end. The copy lasts until drop is called. If the registry can't
// return the state, keep stores nothing, and a close hook that asks for the state gets the registry's error.
func (k *endedStates) keep(ctx context.Context, id driver.SessionID, epoch uint64) (drop func()) {
	state, err := k.states.State(ctx, id)
	if err != nil {
		return func() {}
	}
	c := sessionstate.NewCopy(state)
	k.copies.Store(endedKey{id, epoch}, c)
	return func() { k.copies.CompareAndDelete(endedKey{id, epoch}, c) }
}

// find returns the copy of a session's state, or nil if none is kept.
func (k *endedStates) find(id driver.SessionID, epoch uint64) *sessionstate.Copy {
	v, _ := k.copies.Load(endedKey{id, epoch})
	c, _ := v.(*sessionstate.Copy)
	return c
}
