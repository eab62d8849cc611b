package sessions

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CloseHookWait is how long a call that reuses the id of an ended session waits for that session's close hook.
const CloseHookWait = 2 * time.Second

// expiry is an attempt to end a session whose time to live has passed.
type expiry struct {
	answered chan struct{} // closed when the registry has answered
	err      error         // why the session hasn't ended; set before answered is closed
	over     chan struct{} // closed when the attempt has failed, or the close hook has run and the entry is removed
	giveUp   func()        // ends the wait for the close hook; set before answered is closed
	wakes    bool          // lastWake runs first; until it returns, the session stays open and the expiry holds its turn

	hurried chan struct{} // closed when a call has waited CloseHookWait; lastWake then stops waiting for a worker
	hurry   func()        // closes hurried, once
}

func newExpiry() *expiry {
	x := &expiry{answered: make(chan struct{}), over: make(chan struct{}), giveUp: func() {}, hurried: make(chan struct{})}
	x.hurry = sync.OnceFunc(func() { close(x.hurried) })
	return x
}

// beginExpiry starts the expiry of an unused session whose time to live has passed, if own confirms that this node owns
// the session. It returns the attempt to end the session, or nil if the session hasn't expired. first is true if the
// attempt is new, and the caller must then carry it out.
func (s *Entry) beginExpiry(now time.Time, own func(driver.Session) error) (x *expiry, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isDue := s.isIdleTooLong(now) && s.mayEnd() && own(s.record) == nil
	if s.expiry != nil || (!isDue && s.phase != phaseExpired) {
		return s.expiry, false
	}
	s.expiry = newExpiry()
	s.countAs(asOverdue)
	s.expiry.wakes = s.needsLastWakeLocked()
	if s.expiry.wakes {
		s.holdTurn(exclusively)
	} else {
		s.transition(eventExpired)
		s.transition(eventCloseBegun)
	}
	return s.expiry, true
}

// endExpiry records how an attempt has ended. After an error the next call or sweep makes
// another attempt.
func (s *Entry) endExpiry(x *expiry, err error) {
	s.mu.Lock()
	s.expiry = nil
	s.transition(eventCloseOver)
	s.mu.Unlock()
	s.releaseEndSlot()
	x.giveUp()
	if err != nil {
		x.err = err
		close(x.answered)
	}
	close(x.over)
}

// expire ends s if it has been unused for longer than its time to live. Every use of a session calls expire first, so
// Sweep only has to end the sessions that get no more calls. expire marks the entry as expired before it tells the
// registry, so that no call uses the entry meanwhile. If the registry write fails, the entry stays expired.
//
// expire returns the attempt to end s, which another caller may have started, or nil if s hasn't expired. It doesn't wait
// for the close hook, which runs in the background.
func (t *Table) expire(ctx context.Context, s *Entry, now time.Time) *expiry {
	s.mu.Lock()
	isIdle := s.expiry == nil && s.isIdleTooLong(now)
	s.mu.Unlock()
	if isIdle {
		t.renewForJob(ctx, s)
		t.lookForData(ctx, s, now)
	}
	x, first := s.beginExpiry(now, t.mayExpire)
	switch {
	case first && x.wakes:
		t.expireAfterWake(ctx, s, x)
	case first:
		t.endExpired(ctx, s, x)
	}
	return x
}

// renewForJob restarts the time to live of a session that is about to expire, if a stored job waits to run in the session.
func (t *Table) renewForJob(ctx context.Context, s *Entry) {
	if t.hasDueJob != nil && t.hasDueJob(ctx, s.id) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.lastUse = time.Now()
	}
}

// endExpired ends a session that is marked as expired, and records the outcome in x.
func (t *Table) endExpired(ctx context.Context, s *Entry, x *expiry) {
	dropState := t.keepState(ctx, s)
	err := t.tellExpired(ctx, s)
	switch {
	case err == nil:
		hook, giveUp := context.WithCancel(context.WithoutCancel(ctx))
		x.giveUp = giveUp
		close(x.answered)
		t.engine.NotifyExpired(hook, s.closeNotice(), func() {
			dropState()
			s.end()
			t.remove(s)
			s.endExpiry(x, nil)
		})
		return
	case errdefs.ReasonOf(err) == errdefs.Conflict:
		t.Disown(s, hasMoved) // another node owns it by now
	}
	dropState()
	s.endExpiry(x, err)
}

// tellExpired tells the registry that a session has expired. In a cluster, the write is conditional on the epoch that this
// node knows: a session with a later epoch belongs to another owner, and may be in use there.
func (t *Table) tellExpired(ctx context.Context, s *Entry) error {
	if t.owners != nil {
		return t.registry.ExpireSession(ctx, s.id, s.State().Record.Epoch)
	}
	return t.registry.CloseSession(ctx, s.id, asExpired)
}

// await blocks a call until the id of an expired session may be looked up again: the close hook has finished, or has had
// CloseHookWait to do so. A call that may not open a new session gets session_expired without waiting for the hook. The
// wait counts against the pool's queue_size and queue_timeout.
func (x *expiry) await(ctx context.Context, r *driver.Request, p *pool.Pool, tk *pool.Ticket) error {
	hurryWake := time.AfterFunc(CloseHookWait, x.hurry)
	defer hurryWake.Stop()
	if err := x.awaitStep(ctx, x.answered, tk); err != nil {
		return err
	}
	switch {
	// Another node owns the session, or the call that made the attempt has ended: look the id up again.
	case errdefs.ReasonOf(x.err) == errdefs.Conflict, errdefs.FromContext(x.err):
		return nil
	case r.MustExist, p.Config().RefuseExpired:
		return driver.SessionExpired(r.Session)
	case x.err != nil:
		return x.err
	}
	hurry := time.AfterFunc(CloseHookWait, x.giveUp)
	defer hurry.Stop()
	return x.awaitStep(ctx, x.over, tk)
}

func (x *expiry) awaitStep(ctx context.Context, done <-chan struct{}, tk *pool.Ticket) error {
	if pool.IsDone(done) {
		return nil
	}
	if err := tk.Wait(); err != nil {
		return err
	}
	select {
	case <-done:
		return nil
	case <-tk.Displaced():
		return tk.GaveWay()
	case <-tk.Expired():
		return errdefs.New(errdefs.QueueTimeout, "the expired session of its id wasn't closed within %s", tk.Timeout())
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the expired session of its id was closed")
	}
}

// failure returns the error of a failed attempt. It returns nil while the attempt is under way, after a success, and after
// a conflict.
func (x *expiry) failure() error {
	if !pool.IsDone(x.answered) || errdefs.ReasonOf(x.err) == errdefs.Conflict {
		return nil
	}
	return x.err
}
