package pool

import (
	"context"
	"time"
)

// shortWait is how long a waiting call may do without timers of its own. Most get a slot sooner, and the
// timers of their deadline and of QueueTimeout would cost more than the rest of their waiting.
const shortWait = 100 * time.Millisecond

// A cancellable context has a channel that is closed when its caller cancels, which costs nothing to ask for.
type cancellable interface{ CallerDone() <-chan struct{} }

// waitShortly waits for a slot while no timeout can be due. It reports false when the call has to look at all
// that may end its wait.
func (p *Pool) waitShortly(ctx context.Context, w *waiter) (_ *Grant, answered bool) {
	t := w.ticket
	caller, ok := ctx.(cancellable)
	if !ok || t.timer != nil || t.Timeout() <= shortWait || (w.mayMove() && !t.move.since.IsZero()) {
		return nil, false
	}
	t.since = time.Now()
	if w.mayMove() {
		t.move.since = t.since
	}
	if deadline, _ := ctx.Deadline(); deadline.Sub(t.since) <= shortWait {
		return nil, false
	}
	select {
	case g := <-w.granted:
		if g == nil {
			t.Expired() // the ticket may still be held, and its time runs on
		} else {
			t.since = time.Time{}
		}
		return g, true
	case <-w.shortWaitOver:
	case <-caller.CallerDone():
	case <-t.left:
	case <-t.leaseOver:
	}
	return nil, false
}

// nextShortWaitEnd returns a channel that is closed within shortWait, and before the waiter's session may move. The
// pool's mutex is held.
func (p *Pool) nextShortWaitEnd(w *waiter) <-chan struct{} {
	if w.mayMove() {
		return p.moversWaitOver.within(min(shortWait, p.Config().Memory.WithDefaults().MoveAfter))
	}
	return p.shortWaitOver.within(shortWait)
}

// sharedTimer is one timer for all calls that begin to wait while it runs.
type sharedTimer struct{ over chan struct{} }

func (s *sharedTimer) within(most time.Duration) <-chan struct{} {
	if s.over == nil || IsDone(s.over) {
		over := make(chan struct{})
		time.AfterFunc(most, func() { close(over) })
		s.over = over
	}
	return s.over
}
