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
	if !ok || t.timer != nil || t.Timeout() <= shortWait || w.mayMove() {
		return nil, false
	}
	t.since = time.Now()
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

// nextShortWaitEnd returns a channel that is closed within shortWait. The pool's mutex is held.
func (p *Pool) nextShortWaitEnd() <-chan struct{} {
	if p.shortWaitOver == nil || IsDone(p.shortWaitOver) {
		over := make(chan struct{})
		time.AfterFunc(shortWait, func() { close(over) })
		p.shortWaitOver = over
	}
	return p.shortWaitOver
}
