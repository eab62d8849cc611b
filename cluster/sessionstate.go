package cluster

import (
	"context"
	"maps"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// State gives a session's state: its keys, values and versions. It's read from
// memory, and the values must not be changed.
func (n *Node) State(ctx context.Context, id driver.SessionID) (map[string]driver.StateValue, error) {
	if err := n.check(ctx); err != nil {
		return nil, err
	}
	row, missing := n.machine.Session(id)
	if missing != nil {
		return nil, missing
	}
	return maps.Clone(row.Values), nil
}

// SetState changes a session's state, wholly or not at all, and returns the version that the keys it
// set now have. The change is on disk when SetState returns. epoch is the epoch under which the caller
// owns the session. A state has at most 64 keys and 64 KiB. Errors: fenced when the session has
// another epoch; conflict when a key has another version; payload_too_large; invalid_arguments for no
// change, or keys that can't be used; session_not_found; session_expired; those of a write.
func (n *Node) SetState(ctx context.Context, id driver.SessionID, epoch uint64, changes ...driver.StateChange) (version uint64, err error) {
	if err := validateSession(driver.Session{ID: id}); err != nil {
		return 0, err
	}
	wire, err := fsm.ChangesToWire(changes)
	if err != nil {
		return 0, err
	}
	o, err := n.propose(ctx, fsm.SetState(id, epoch, wire))
	return o.Version, err
}
