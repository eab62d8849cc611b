package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// turnWaiter is a call, a close or a move that waits for its turn.
type turnWaiter struct {
	place  fairqueue.Link[*turnWaiter]
	turn   chan struct{} // closed when the turn has come
	alone  bool          // asks for a turn that excludes all others, even in a concurrent session
	shared bool          // set when the turn is granted: other calls may hold the turn at the same time
	after  *turnWaiter   // the next waiter for tellTurns

	hasReserved bool            // the waiter was queued ahead of all others by reserve
	leaseOver   <-chan struct{} // closed when other nodes may own the session; nil: they never do
}

// take waits for the session's turn, in order of arrival. The turn serialises everything
// about a session: opening, moving and closing it, and its calls. The calls of a concurrent
// session share a turn, as readers share a lock; alone asks for a turn that excludes all
// others.
//
// A waiting call holds no slot, but it counts against the pool's queue_size and
// queue_timeout.
//
// Errors: session_expired; session_moved; fenced when the node's lease has ended; worker_busy for
// a call that would rather fail than wait; queue_full; queue_timeout; those of ctx; errClosed when
// the session was closed meanwhile and must be looked up again.
func (s *Entry) take(ctx context.Context, t *pool.Ticket, alone bool) error {
	w, err := s.takeOrQueue(t, alone)
	if w == nil {
		return err
	}
	notePlaced(ctx)
	return s.awaitTurn(ctx, t, w)
}

// awaitTurn blocks until the queued waiter w gets the turn. If the wait fails, it removes w from the queue. take lists the
// errors.
func (s *Entry) awaitTurn(ctx context.Context, t *pool.Ticket, w *turnWaiter) (err error) {
	for err == nil {
		select {
		case <-w.turn:
			return s.checkTurn(w.alone)
		case <-ctx.Done():
			err = errdefs.Ended(ctx, "while it waited for its session's turn")
		case <-w.leaseOver:
			err = driver.NoLease()
		case <-t.Displaced():
			err = t.GaveWay()
		case <-t.Expired():
			if !t.RenewForSandboxes() {
				err = s.waitedTooLong(t)
			}
		}
	}
	s.leaveQueue(w)
	return err
}

func (s *Entry) waitedTooLong(t *pool.Ticket) error {
	e := errdefs.New(errdefs.QueueTimeout, "earlier calls of its session took longer than %s", t.Timeout())
	if s.UsesMemory() && !s.Busy() && !t.Pool().Config().Settings.PerSession {
		e.Hint = "an earlier call or a checkpoint of the session waits for a busy worker; " + busyHomeCure
	}
	if s.UsesMemory() && s.concurrent() {
		e.Hint = "a checkpoint of the session's memory holds new calls back until the running ones have ended, if the adapter has session hooks, session resources or a worker for each session; run long calls in another session"
	}
	if s.awaitsLoad() {
		e.Hint = "a worker may still be loading the session's memory, for start_timeout at most; call again"
	}
	return e
}

// takeOrQueue takes the turn and returns nil, or queues a new waiter and returns the waiter. In a concurrent session, a
// call nested in one of the session's own calls skips the queue, because the waiters may be waiting for its parent call to
// end.
func (s *Entry) takeOrQueue(t *pool.Ticket, alone bool) (*turnWaiter, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.check(alone); err != nil {
		return nil, err
	}
	shared := !alone && s.sharesTurn()
	passesQueue := shared && s.queue.Head != nil && t.Lineage().Has(s.id)
	if s.turnIsFree(shared) && (s.queue.Head == nil || passesQueue) {
		s.holdTurn(shared)
		return nil, nil
	}
	if !alone && s.failsFast(t) {
		return nil, errdefs.New(errdefs.WorkerBusy, "an earlier call of its session runs")
	}
	if err := t.Wait(); err != nil {
		return nil, err
	}
	w := &turnWaiter{turn: make(chan struct{}), alone: alone, leaseOver: s.table.leaseOver(s.record)}
	w.place.Value = w
	s.queue.Push(&w.place)
	return w, nil
}

// check returns an error if the session can't be used. With alone set, as for a close or a move, it accepts a session that
// is being terminated. The session's mutex is held.
func (s *Entry) check(alone bool) error {
	if alone {
		return s.checkPhase()
	}
	return s.checkCall()
}

// failsFast reports whether the call fails with worker_busy instead of waiting.
func (s *Entry) failsFast(t *pool.Ticket) bool {
	if s.UsesMemory() {
		return false
	}
	if t.Affinity() == driver.AffinityStrictFailFast {
		return true
	}
	own := s.record.Affinity
	if s.phase != phaseOpen {
		own = t.Pool().Affinity()
	}
	return own == driver.AffinityStrictFailFast
}

// sharesTurn reports whether the session's calls may have their turns at the same time. The
// session's mutex is held.
func (s *Entry) sharesTurn() bool { return s.phase == phaseOpen && s.record.Concurrent }

// exclusively is a value for the parameter shared of turnIsFree and holdTurn.
const exclusively = false

// turnIsFree reports whether the turn can be taken now. shared says whether the taker would share the turn with other
// calls.
func (s *Entry) turnIsFree(shared bool) bool {
	mayJoin := shared && (s.shared || s.holders == s.resumed)
	return s.holders == 0 || mayJoin
}

func (s *Entry) holdTurn(shared bool) {
	s.holders++
	s.shared = shared
}

// grantTurns gives the turn to the next waiters, and returns the first of them. The
// session's mutex is held; the caller passes the result to tellTurns after unlocking it.
func (s *Entry) grantTurns() (first *turnWaiter) {
	var last *turnWaiter
	for l := s.queue.Head; l != nil; l = s.queue.Head {
		w := l.Value
		w.shared = !w.alone && s.sharesTurn()
		if !s.turnIsFree(w.shared) {
			return first
		}
		s.queue.Remove(l)
		s.holdTurn(w.shared)
		if last == nil {
			first = w
		} else {
			last.after = w
		}
		last = w
	}
	return first
}

// tellTurns wakes the waiters that have got their turns, beginning with w.
func tellTurns(w *turnWaiter) {
	for w != nil {
		next := w.after
		close(w.turn)
		w = next
	}
}

// The values for the parameter alone of take and checkTurn.
const (
	forItself = true
	forACall  = false
)

// checkTurn returns an error, and releases the turn, if the session can't be used any more. alone is true if the holder is
// a close, a move or the like, and false for a call.
func (s *Entry) checkTurn(alone bool) error {
	s.mu.Lock()
	err := s.check(alone)
	s.mu.Unlock()
	if err != nil {
		s.Pass()
	}
	return err
}

// leaveQueue takes a waiter that gives up out of the queue. If its turn came in the same
// moment, the turn is passed on. Waiters behind it may be able to share the turn now.
func (s *Entry) leaveQueue(w *turnWaiter) {
	s.mu.Lock()
	queued := s.queue.Remove(&w.place)
	var next *turnWaiter
	if queued {
		next = s.grantTurns()
	}
	s.mu.Unlock()
	tellTurns(next)
	if !queued {
		s.Pass()
	}
}

// TakeIfFree takes a turn that excludes all others, if no call has the session's turn now.
func (s *Entry) TakeIfFree() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.checkPhase() != nil || !s.turnIsFree(exclusively) {
		return false
	}
	s.holdTurn(exclusively)
	return true
}

// JoinTurn makes a call that an earlier host has started an extra holder of the turn, even if others hold the turn
// already. It returns nil unless the session is open.
func (s *Entry) JoinTurn() *Turn {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != phaseOpen {
		return nil
	}
	s.holders++
	s.resumed++
	return &Turn{table: s.table, entry: s, holding: joined}
}

// passResumed releases a turn that JoinTurn has given.
func (s *Entry) passResumed() {
	s.mu.Lock()
	s.resumed--
	s.mu.Unlock()
	s.Pass()
}

// TakeFirst waits for a turn that excludes all others, ahead of all waiters, for as long as
// ctx lasts. It takes no ticket, since its caller isn't a call. Errors: session_not_found;
// session_expired; session_moved; those of ctx.
func (s *Entry) TakeFirst(ctx context.Context) error { return s.ReserveTurn()(ctx) }

// takeBefore waits for the exclusive turn like TakeFirst, but fails with errClosed if the session was closed.
func (s *Entry) takeBefore(ctx context.Context) error { return s.reserve()(ctx) }

// ReserveTurn takes the exclusive turn, or queues for it ahead of all waiters, without blocking. No waiting call gets the
// turn from now on. The caller must call await, which blocks until the turn is free. TakeFirst does both steps.
func (s *Entry) ReserveTurn() (await func(context.Context) error) {
	take := s.reserve()
	return func(ctx context.Context) error {
		err := take(ctx)
		if errors.Is(err, errClosed) {
			return driver.SessionNotFound(s.id)
		}
		return err
	}
}

// reserve takes the turn exclusively, or queues for it ahead of all waiters. await blocks until the caller has the turn.
func (s *Entry) reserve() (await func(context.Context) error) {
	w := &turnWaiter{turn: make(chan struct{}), alone: true, hasReserved: true}
	w.place.Value = w
	s.mu.Lock()
	err := s.checkPhase()
	free := err == nil && s.turnIsFree(exclusively)
	if free {
		s.holdTurn(exclusively)
	} else if err == nil {
		s.queue.PushFront(&w.place)
	}
	s.mu.Unlock()
	if err != nil || free {
		return func(context.Context) error { return err }
	}
	return func(ctx context.Context) error { return s.awaitAlone(ctx, w) }
}

func (s *Entry) awaitAlone(ctx context.Context, w *turnWaiter) error {
	select {
	case <-w.turn:
		return s.checkTurn(forItself)
	case <-ctx.Done():
		s.leaveQueue(w)
		return errdefs.Ended(ctx, "while it waited for the session's calls")
	}
}

// dismiss gives the turn to the waiters that who selects, although they can't use the session any more, so that they wake
// and get their error from checkTurn. The session's mutex is held; the caller passes the result to tellTurns after
// unlocking it.
func (s *Entry) dismiss(who func(*turnWaiter) bool) (first *turnWaiter) {
	for l := s.queue.Head; l != nil; {
		w := l.Value
		l = l.Next()
		if who(w) {
			s.queue.Remove(&w.place)
			s.holders++
			w.after = first
			first = w
		}
	}
	return first
}

// shareTurn lets further calls have the turn beside the call that has just opened a
// concurrent session.
func (s *Entry) shareTurn() {
	s.mu.Lock()
	var next *turnWaiter
	if s.sharesTurn() && !s.shared {
		s.shared = true
		next = s.grantTurns()
	}
	s.mu.Unlock()
	tellTurns(next)
}

// Pass hands the turn to the next waiters. An entry that has no waiters and was never recorded
// is closed, and removed from the table.
func (s *Entry) Pass() { s.passFrom(nil, time.Now()) }

// PassUnused releases the turn like Pass, but doesn't restart the session's time to live.
func (s *Entry) PassUnused() { s.passUnused(nil) }

func (s *Entry) passUnused(g *pool.Grant) {
	s.mu.Lock()
	last := s.lastUse
	s.mu.Unlock()
	s.passFrom(g, last)
}

// passFrom releases the turn as Pass does, removes g (which may be nil) from the running grants, and records lastUse as
// the time of the session's last use.
func (s *Entry) passFrom(g *pool.Grant, lastUse time.Time) {
	s.mu.Lock()
	s.removeRunning(g)
	s.lastUse = lastUse
	s.holders--
	next := s.grantTurns()
	abandoned := s.holders == 0 && s.phase == phaseNew
	if abandoned {
		s.transition(eventClosed)
	}
	s.mu.Unlock()
	tellTurns(next)
	if abandoned {
		s.table.remove(s)
		s.table.ownLate(s)
	}
}
