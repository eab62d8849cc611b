package sessions

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// settleWait is how long a write of session state may continue after its call has ended.
const settleWait = time.Second

// stateWrites tracks the writes of session state that are under way. Cancelling a call can't take back a write that is on
// its way through Raft. So the write continues, and the session's next call waits for it before reading the state. The
// zero value is ready to use.
type stateWrites struct {
	shards [64]stateWriteShard
}

type stateWriteShard struct {
	mu     sync.Mutex // guards writes
	writes []*stateWrite
}

type stateWrite struct {
	session driver.SessionID
	givenUp <-chan struct{} // closed when the call that started the write has ended
	settled chan struct{}
}

func (s *stateWrites) shardOf(id driver.SessionID) *stateWriteShard {
	return &s.shards[xxhash.Sum64String(string(id))%uint64(len(s.shards))]
}

// run registers a write as under way, and calls write with a context that ends settleWait after ctx does. If ctx has
// already ended, run fails without calling write.
func (s *stateWrites) run(ctx context.Context, id driver.SessionID, write func(context.Context) (uint64, error)) (version uint64, _ error) {
	w := &stateWrite{session: id, givenUp: ctx.Done(), settled: make(chan struct{})}
	shard := s.shardOf(id)
	shard.add(w)
	defer shard.remove(w)
	if ctx.Err() != nil { // The next call may have read the state before w was added.
		return 0, errdefs.Ended(ctx, "before the state was written")
	}
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		select {
		case <-w.settled:
		case <-time.After(settleWait):
			cancel()
		}
	})()
	return write(longer)
}

func (s *stateWriteShard) add(w *stateWrite) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes = append(s.writes, w)
}

func (s *stateWriteShard) remove(w *stateWrite) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes = slices.DeleteFunc(s.writes, func(other *stateWrite) bool { return other == w })
	close(w.settled)
}

// of lists a session's writes that are under way.
func (s *stateWrites) of(id driver.SessionID) (writes []*stateWrite) {
	shard := s.shardOf(id)
	shard.mu.Lock()
	defer shard.mu.Unlock()
	for _, w := range shard.writes {
		if w.session == id {
			writes = append(writes, w)
		}
	}
	return writes
}

// awaitEarlierWrites blocks until the state writes of a session's earlier calls have ended. In a concurrent session, it
// waits only for the writes of calls that have ended.
func (l *Lifecycle) awaitEarlierWrites(ctx context.Context, id driver.SessionID) error {
	for _, w := range l.stateWrites.of(id) {
		if l.Concurrent(id) && !pool.IsDone(w.givenUp) {
			continue
		}
		select {
		case <-w.settled:
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while an earlier call's write of the state was under way")
		}
	}
	return nil
}
