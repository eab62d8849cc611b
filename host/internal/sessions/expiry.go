package sessions

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CloseHookWait is how long the next call under the id of a session that has ended waits for
// the session's close hook.
const CloseHookWait = 2 * time.Second

// expiry is an attempt to end a session whose time to live has passed.
type expiry struct {
	answered chan struct{} // closed when the registry has answered
	err      error         // why the session hasn't ended; set before answered is closed
	over     chan struct{} // closed when the entry is out of use too, after its close hook
	giveUp   func()        // ends the wait for the close hook; set before answered is closed
	wakes    bool          // the session is restored first, and stays open with its turn taken until then

	hurried chan struct{} // closed when a call has waited CloseHookWait; the last wake then waits for no worker
	hurry   func()        // closes hurried, once
}

func newExpiry() *expiry {
	x := &expiry{answered: make(chan struct{}), over: make(chan struct{}), giveUp: func() {}, hurried: make(chan struct{})}
	x.hurry = sync.OnceFunc(func() { close(x.hurried) })
	return x
}

// beginExpiry marks an unused session whose time to live has passed as expired, if own says
// that this node owns it. It returns the attempt to end it, and nil for a session that hasn't
// expired. first says that the caller makes the attempt.
func (s *Entry) beginExpiry(now time.Time, own func(driver.Session) error) (x *expiry, first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isDue := s.isIdleTooLong(now) && own(s.record) == nil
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

// expire ends s if it has been unused for longer than its time to live. Each use of a
// session checks that first; Sweep only tidies up. The entry is marked as expired before
// the registry is told, so that no call uses it meanwhile. When the registry can't be told,
// the entry stays expired.
//
// It returns the attempt, the caller's or another's, and nil for a session that goes on. It
// doesn't wait for the session's home, which is told in the background.
func (t *Table) expire(ctx context.Context, s *Entry, now time.Time) *expiry {
	t.renewForJob(ctx, s, now)
	x, first := s.beginExpiry(now, t.mayExpire)
	switch {
	case first && x.wakes:
		t.expireAfterWake(ctx, s, x)
	case first:
		t.endExpired(ctx, s, x)
	}
	return x
}

// renewForJob gives a session that would expire a new time to live, if a stored job waits to run in it.
func (t *Table) renewForJob(ctx context.Context, s *Entry, now time.Time) {
	s.mu.Lock()
	wouldExpire := s.expiry == nil && s.isIdleTooLong(now)
	s.mu.Unlock()
	if wouldExpire && t.hasDueJob != nil && t.hasDueJob(ctx, s.id) {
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

// tellExpired tells the registry that a session has expired. Among several nodes it does so
// under the epoch that this node knows, because a session with a later epoch belongs to
// another owner, and may be in use there.
func (t *Table) tellExpired(ctx context.Context, s *Entry) error {
	if t.can.Expiry != nil && t.owners != nil {
		return t.can.Expiry.ExpireSession(ctx, s.id, s.State().Record.Epoch)
	}
	return t.registry.CloseSession(ctx, s.id, asExpired)
}

// await waits until the id of an expired session may be looked up again: its home has run
// the close hook, or had CloseHookWait for it. A call that may not open a new session doesn't
// wait for that. The wait counts against the pool's queue_size and queue_timeout.
func (x *expiry) await(ctx context.Context, r *driver.Request, p *pool.Pool, tk *pool.Ticket) error {
	hurryWake := time.AfterFunc(CloseHookWait, x.hurry)
	defer hurryWake.Stop()
	if err := x.awaitStep(ctx, x.answered, tk); err != nil {
		return err
	}
	switch {
	case errdefs.ReasonOf(x.err) == errdefs.Conflict, errdefs.FromContext(x.err): // another node has it, or another call has given up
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
	case <-tk.Expired():
		return errdefs.New(errdefs.QueueTimeout, "the expired session of its id wasn't closed within %s", tk.Timeout())
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the expired session of its id was closed")
	}
}

// failure is why an attempt has failed; nil: it hasn't, or not yet.
func (x *expiry) failure() error {
	if !pool.IsDone(x.answered) || errdefs.ReasonOf(x.err) == errdefs.Conflict {
		return nil
	}
	return x.err
}
