package sessions

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Close ends a session once its earlier calls have finished.
func (t *Table) Close(ctx context.Context, id driver.SessionID) error {
	s := t.Find(id)
	if s == nil {
		return t.closeUnused(ctx, id)
	}
	_, p := s.claim(nil)
	tk := pool.NewTicket(p, "", driver.Request{}, nil)
	defer tk.Close()
	if err := s.take(ctx, tk, forItself); err != nil {
		return unlessEnded(err)
	}
	return t.wakeAndClose(ctx, s)
}

// wakeAndClose is closeAlone for a session whose close hook may need its memory.
func (t *Table) wakeAndClose(ctx context.Context, s *Entry) error {
	if err := t.lastWake(ctx, s, nil); err != nil {
		s.PassUnused()
		return err
	}
	return t.closeAlone(ctx, s)
}

// Terminate ends a session at once. Its running calls are cancelled, and its waiting calls
// fail. It returns when the calls have stopped, or were killed with their worker. If ctx
// ends first, the session refuses its calls until Terminate is called again.
func (t *Table) Terminate(ctx context.Context, id driver.SessionID) error {
	s := t.Find(id)
	if s == nil {
		return t.closeUnused(ctx, id)
	}
	s.terminate()
	if err := s.takeBefore(ctx); err != nil {
		return unlessEnded(err)
	}
	err := t.closeAlone(ctx, s)
	if err != nil && s.boundTo() != nil {
		s.end() // drop the entry; the next call builds a new entry from the registry's record
		t.remove(s)
	}
	return err
}

// closeUnused ends a session that has no entry.
func (t *Table) closeUnused(ctx context.Context, id driver.SessionID) error {
	err := t.registry.CloseSession(ctx, id, asClosed)
	if err == nil {
		t.forgetPoolless(id)
	}
	return err
}

// terminate cancels the session's running calls, fails its waiting calls, and makes the session refuse further calls.
func (s *Entry) terminate() {
	s.mu.Lock()
	if !s.transition(eventTerminated) {
		s.mu.Unlock()
		return
	}
	close(s.stop)
	s.leave()
	calls := s.dismiss(func(w *turnWaiter) bool { return !w.alone })
	s.mu.Unlock()
	tellTurns(calls)
}

// checkCall returns an error if calls may not use the session. A terminated session refuses calls only until its removal
// from the registry begins. After that, a new call waits for the removal, and then opens a new session. The session's
// mutex is held.
func (s *Entry) checkCall() error {
	if s.isTerminated && !s.isClosing && s.phase != phaseMoved && s.phase != phaseClosed {
		return errTerminated(s.id)
	}
	return s.checkPhase()
}

// errTerminated returns the error for a call that Terminate has cancelled or refused.
func errTerminated(id driver.SessionID) *errdefs.Error {
	return errdefs.New(errdefs.Cancelled, "session %q was ended, and its calls with it", names.Cut(string(id)))
}

// Terminated returns a channel that is closed when Terminate is called for the session. A nil Turn returns a nil channel.
func (t *Turn) Terminated() <-chan struct{} {
	if t == nil {
		return nil
	}
	return t.entry.stop
}

// WhyTerminated returns the error for a call that was running when the Terminated channel was closed.
func (t *Turn) WhyTerminated() *errdefs.Error { return errTerminated(t.entry.id) }

// Explain returns the error for a call that has stopped waiting for a worker with err. If the
// session was terminated, session_moved is replaced by WhyTerminated.
func (t *Turn) Explain(err error) error {
	if t != nil && err != nil && errdefs.ReasonOf(err) == errdefs.SessionMoved && pool.IsDone(t.entry.stop) {
		return t.WhyTerminated()
	}
	return err
}

// unlessEnded returns err, or nil if err only says that the session has ended already.
func unlessEnded(err error) error {
	if errors.Is(err, errClosed) || errdefs.ReasonOf(err) == errdefs.SessionExpired {
		return nil
	}
	return err
}

// closeAlone ends a session and then releases its turn. The caller holds the turn exclusively.
func (t *Table) closeAlone(ctx context.Context, s *Entry) error {
	turn := &Turn{table: t, entry: s}
	at, err := s.Await(ctx) // the session may yet rejoin its last home, which then needs the close hook
	dropState := t.keepState(ctx, s)
	switch {
	case err == nil && at.phase == phaseMoved:
		err = driver.SessionMoved(s.id)
	case err == nil:
		err = t.closing(ctx, s)
	}
	if err != nil {
		s.releaseEndSlot()
		dropState()
		turn.Pass()
		return err
	}
	t.engine.NotifyClosed(s.closeNotice(), func() {
		dropState()
		s.end()
		t.remove(s)
		turn.Pass()
	})
	return nil
}

// closing removes a session from the registry. The caller holds the session's turn exclusively.
func (t *Table) closing(ctx context.Context, s *Entry) error {
	s.note(eventCloseBegun)
	err := t.registry.CloseSession(ctx, s.id, asClosed)
	if err != nil {
		s.note(eventCloseOver)
	}
	return err
}

// The values for the parameter expired of driver.Registry.CloseSession.
const (
	asExpired = true
	asClosed  = false
)
