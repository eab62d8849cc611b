package sessions

import (
	"context"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessionstate"
)

const (
	// maxCarriedState is the size of the largest state that goes along with a call, in bytes.
	maxCarriedState = 8 << 10
	// callsPerRead is how many calls carry their session's state after a tool has asked for it. The host
	// doesn't learn whether a carried state is read, so the tool has to ask again after these.
	callsPerRead = 256
)

// stateReaders guesses which sessions' tools read their state. Sessions may share a counter, since a wrong
// guess costs only time. The zero value knows no reader.
type stateReaders struct {
	callsLeft [4096]atomic.Int32
}

func (r *stateReaders) of(id driver.SessionID) *atomic.Int32 {
	return &r.callsLeft[xxhash.Sum64String(string(id))%uint64(len(r.callsLeft))]
}

// noteRead records that a tool has asked for its session's state.
func (r *stateReaders) noteRead(id driver.SessionID) { r.of(id).Store(callsPerRead) }

// expectsRead counts a call of a session, and reports whether its tool is likely to read the state.
func (r *stateReaders) expectsRead(id driver.SessionID) bool {
	left := r.of(id)
	return left.Load() > 0 && left.Add(-1) >= 0
}

// CarriedState returns the answer to driver.StateGet for a call that is about to start, or nil if the tool
// has to ask. The call holds its session's turn until its tool has stopped, so no other call writes
// meanwhile, unless the session is concurrent or an earlier call has left a write under way.
func (l *Lifecycle) CarriedState(ctx context.Context, id driver.SessionID, epoch uint64) []byte {
	if epoch == 0 || l.can.States == nil || !l.stateReaders.expectsRead(id) || l.Concurrent(id) || len(l.stateWrites.of(id)) > 0 {
		return nil
	}
	state, err := l.readState(ctx, stateAccess{registry: l.can.States, session: id, epoch: epoch})
	if err != nil || sizeOfState(state) > maxCarriedState {
		return nil // the tool gets the error when it asks
	}
	encoded, _ := sessionstate.Encode(state) // nil after an error
	return encoded
}

// sizeOfState is an upper bound for the length of what sessionstate.Encode makes.
func sizeOfState(state map[string]driver.StateValue) int {
	const overhead = 20 // of an entry, and of the whole
	size := overhead
	for key, v := range state {
		size += len(key) + len(v.Bytes) + overhead
	}
	return size
}
