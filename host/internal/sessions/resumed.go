package sessions

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// ResumedCalls are calls of an earlier host that still run, by their sessions. Such a call joins its
// session's turn once this host has the session. It doesn't wait for the turn, because a later call may hold that
// already and wait for the resumed call's slot.
type ResumedCalls struct {
	count atomic.Int64 // lets all other calls skip the mutex

	mu    sync.Mutex                           // guards ended
	ended map[driver.SessionID][]chan struct{} // each is closed when its call has ended
}

// ResumedIn returns the resumed calls of a table's sessions. A method would be promised by the alias in host/session.
func ResumedIn(t *Table) *ResumedCalls { return &t.resumed }

// Add counts a call until the returned function is called.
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

// Has reports whether a session has such a call.
func (r *ResumedCalls) Has(id driver.SessionID) bool { return r.count.Load() > 0 && len(r.of(id)) > 0 }

// Await waits for the calls that a session has now.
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
