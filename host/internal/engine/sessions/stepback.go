package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// oldHomePause is how often a waiting call checks whether its session has left a worker with an outdated sandbox.
const oldHomePause = 10 * time.Millisecond

// LeaveOldHome waits until a call's session has left a worker with an outdated sandbox. A sandbox is outdated if one of
// its paths was replaced after the worker started. The pool replaces such a worker, which makes the session depart with
// ForReplacement.
//
// LeaveOldHome returns the turn that the call holds afterwards. After an error the call holds no turn.
func LeaveOldHome(ctx context.Context, turn *Turn, t *pool.Ticket) (*Turn, error) {
	p := t.Pool()
	if turn == nil || p.Config().Settings.Sandbox == "" {
		return turn, nil
	}
	mustLeave, err := p.MustLeaveHome(ctx, turn.Placement(), t)
	for mustLeave {
		if turn, err = turn.StepBack(ctx, t); err != nil {
			return nil, err
		}
		if !sleep.For(ctx, oldHomePause) {
			err = errdefs.Ended(ctx, "while its session left a worker with an old sandbox")
			break
		}
		mustLeave, err = p.MustLeaveHome(ctx, turn.Placement(), t)
	}
	if err != nil {
		turn.Pass()
		return nil, err
	}
	return turn, nil
}

// StepBack lets a waiting hand-over or move go first: it releases the call's turn, waits for the turn again, and returns
// the new Turn. The call stays ahead of the session's other calls. After an error, which is one of Enter's, the call holds
// no turn.
func (t *Turn) StepBack(ctx context.Context, tk *pool.Ticket) (*Turn, error) {
	s := t.entry
	w := s.queueBehindReserved()
	t.PassUnused()
	err := s.awaitTurn(ctx, tk, w)
	if errors.Is(err, errClosed) {
		t.table.remove(s)
		return t.table.Enter(ctx, t.req, tk.Pool(), tk)
	}
	if err != nil {
		return nil, err
	}
	return t.table.beginTurn(ctx, s, t.req, tk.Pool(), tk)
}

// queueBehindReserved puts a call at the front of the session's queue, or second if the first waiter has reserved the
// turn.
func (s *Entry) queueBehindReserved() *turnWaiter {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := &turnWaiter{turn: make(chan struct{}), leaseOver: s.table.leaseOver(s.record)}
	w.place.Value = w
	first := s.queue.Head
	s.queue.PushFront(&w.place)
	if first != nil && first.Value.hasReserved {
		s.queue.Remove(first)
		s.queue.PushFront(first)
	}
	return w
}
