package sessions

import (
	"context"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessionstate"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// maxCarriedState is the size, in bytes, of the largest session state that the host sends along with a call.
	maxCarriedState = 8 << 10
	// callsPerRead is how many calls carry their session's state after a tool has asked for the state. The host can't tell
	// whether a tool reads a carried state, so it stops after this many calls, until a tool asks again.
	callsPerRead = 256
)

// stateReaders guesses which sessions' tools read their state. Sessions are hashed to counters and may share a counter,
// which is fine since a wrong guess costs only time. The zero value expects no reads.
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

// CarriedState returns the session's encoded state to send along with a call that is about to start, which saves the tool
// a call of driver.StateGet. It returns nil if the tool has to ask. The state stays current because the call holds the
// session's turn until its tool has stopped. That isn't so for a concurrent session, or while an earlier call's write is
// under way, so those cases return nil.
func (l *Lifecycle) CarriedState(ctx context.Context, id driver.SessionID, epoch uint64) []byte {
	if epoch == 0 || !l.stateReaders.expectsRead(id) || l.Concurrent(id) || len(l.stateWrites.of(id)) > 0 {
		return nil
	}
	state, err := l.readState(ctx, stateAccess{registry: l.registry, session: id, epoch: epoch})
	if err != nil || sizeOfState(state) > maxCarriedState {
		return nil // the tool gets the error when it asks
	}
	encoded, _ := sessionstate.Encode(state) // nil after an error
	return encoded
}

// sizeOfState is an upper bound for the length of what sessionstate.Encode makes.
func sizeOfState(state map[string]driver.StateValue) int {
	const overhead = 20 // encoding bytes for each entry, and once more for the map
	size := overhead
	for key, v := range state {
		size += len(key) + len(v.Bytes) + overhead
	}
	return size
}
