package pool

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// A MoveRule says whether a call that waits for home may take another worker, to which its session then moves.
// The call waits for at least after. isCrowded says that workers are seldom free. The pool's mutex isn't held.
type MoveRule func(home *Member, isCrowded bool) (after time.Duration, mayMove bool)

// move is what a ticket knows of the move of its call's session.
type move struct {
	rule  MoveRule
	since time.Time   // when the call began to wait for a home
	timer *time.Timer // delivers when the rule is to be asked; nil: the call has had none
}

// AllowMoving lets Checkout grant a call with AffinityHome another worker than its busy home, if that worker has
// no other call to run. MovesFrom tells the caller of that.
func (t *Ticket) AllowMoving(rule MoveRule) {
	t.move = &move{rule: rule}
	if !t.pool.hasHadMovers.Load() {
		t.pool.hasHadMovers.Store(true)
	}
}

// MovesFrom is the home for which the call has waited, if its latest grant is of another worker. Otherwise it's nil.
func (t *Ticket) MovesFrom() *Member { return t.movesFrom }

// AwaitCheckpoint gives a grant back, and waits until done is closed, or until anything happens that ends the wait
// of Checkout. The call's next Checkout has its old place in the queue, and fails for that cause.
func (t *Ticket) AwaitCheckpoint(ctx context.Context, g *Grant, done <-chan struct{}) {
	t.WasRevoked()
	_ = t.Wait() // A revoked call is never refused.
	g.Release()
	select {
	case <-done:
	case <-ctx.Done():
	case <-t.left:
	case <-t.leaseOver:
	case <-t.Expired():
		t.timer.Reset(0)
	}
}

// mayMove reports whether the waiter's session may be able to leave its home.
func (w *waiter) mayMove() bool {
	return w.follows && w.ticket.move != nil && w.ticket.pool.Config().Memory.MoveAfter >= 0
}

// movesSessions reports whether the pool has had a call whose session may leave a busy home.
func (p *Pool) movesSessions() bool { return p.hasHadMovers.Load() && p.Config().Memory.MoveAfter >= 0 }

// startMoveTimer returns a channel that delivers when a call has waited for MoveAfter; nil: its session stays.
func (w *waiter) startMoveTimer() <-chan time.Time {
	m := w.ticket.move
	if !w.mayMove() {
		return nil
	}
	if m.since.IsZero() {
		m.since = time.Now()
	}
	left := w.ticket.pool.Config().Memory.WithDefaults().MoveAfter - time.Since(m.since)
	if m.timer == nil {
		m.timer = time.NewTimer(left)
	} else {
		m.timer.Reset(left)
	}
	return m.timer.C
}

// considerMove asks the rule of a call whose move timer has delivered.
func (p *Pool) considerMove(w *waiter) {
	m := w.ticket.move
	after, mayMove := m.rule(w.home, p.isCrowdedFor(w))
	waited := time.Since(m.since)
	switch {
	case !mayMove:
		m.timer.Reset(waited) // The cause may pass.
	case waited < after:
		m.timer.Reset(min(after-waited, waited)) // The pool may be less crowded by then.
	default:
		p.offerToFreeWorkers(w)
	}
}

// isCrowdedFor is false if a waiter finds a free worker twice in a row. Once may be the gap between two calls.
func (p *Pool) isCrowdedFor(w *waiter) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := w.sawFree
	w.sawFree = p.workerForMove() != nil
	return !before || !w.sawFree
}

// offerToFreeWorkers lets any worker without another call take a waiter, which keeps its place at its home too.
func (p *Pool) offerToFreeWorkers(w *waiter) {
	var out replies
	p.mu.Lock()
	isWaiting := w.isQueued || w.parked.Listed()
	if isWaiting && !w.isMover && w.home.state != poolstatus.WorkerStarting && !w.home.frozen {
		w.isMover, w.mover.Value, w.since = true, w, time.Now()
		p.movers.Push(&w.mover)
		if m := p.workerForMove(); m != nil {
			p.grantWaiting(m, &out)
		} else if p.notifyWaiting { // The pool may grow for it.
			p.notifyWaiting = false
			p.wakeReconciler()
		}
	}
	p.mu.Unlock()
	out.send()
}

// workerForMove gives a worker that would begin a call at once; nil: there is none.
func (p *Pool) workerForMove() *Member {
	if m := p.freeWorker(true); m != nil && m.hasFreeSlot() {
		return m
	}
	return nil
}

// nextMover takes the call that has waited longest for a move out of its home's queue, unless it's parked, for a worker
// for which no call waits; nil: there is none, or m isn't free.
func (p *Pool) nextMover(m *Member) *waiter {
	if p.movers.Head == nil || !m.hasFreeSlot() {
		return nil
	}
	w := p.movers.Pop().Value
	w.entry.Leave()
	w.ticket.movesFrom = w.home
	return w
}
