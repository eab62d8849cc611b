package sessions

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ResumedCalls tracks, by session, the calls that an earlier host started and that still run. Once this host has the
// session, a resumed call becomes an extra holder of the session's turn. It doesn't queue for the turn, because a later
// call may already hold the turn while waiting for the resumed call's slot.
type ResumedCalls struct {
	count atomic.Int64 // the number of resumed calls; while it's zero, Has skips the mutex

	mu    sync.Mutex                           // guards ended
	ended map[driver.SessionID][]chan struct{} // each is closed when its call has ended
}

// Resumed returns the resumed calls of the table's sessions.
func (t *Table) Resumed() *ResumedCalls { return &t.resumed }

// Add registers a resumed call of a session. The caller calls remove when that call has ended.
func (r *ResumedCalls) Add(id driver.SessionID) (remove func()) {
	ended := make(chan struct{})
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended == nil {
		r.ended = map[driver.SessionID][]chan struct{}{}
	}
	r.ended[id] = append(r.ended[id], ended)
	r.count.Add(1)
	return func() { r.remove(id, ended) }
}

// Has reports whether a session has a resumed call that still runs.
func (r *ResumedCalls) Has(id driver.SessionID) bool { return r.count.Load() > 0 && len(r.of(id)) > 0 }

// Await waits until the session's current resumed calls have ended.
func (r *ResumedCalls) Await(ctx context.Context, id driver.SessionID) error {
	for _, ended := range r.of(id) {
		select {
		case <-ended:
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while a call of its session from the last host still ran")
		}
	}
	return nil
}

func (r *ResumedCalls) remove(id driver.SessionID, ended chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended[id] = slices.DeleteFunc(r.ended[id], func(other chan struct{}) bool { return other == ended })
	if len(r.ended[id]) == 0 {
		delete(r.ended, id)
	}
	r.count.Add(-1)
	close(ended)
}

func (r *ResumedCalls) of(id driver.SessionID) []chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.ended[id])
}
