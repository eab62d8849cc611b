package sessions

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/host/pool"
)

// StepBack gives up a call's turn for a hand-over or a move that waits for it, and returns the call's next turn. The call
// stays ahead of the session's other calls. The errors are those of Enter, and the call has no turn then.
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

// queueBehindReserved queues a call before all waiters but one that has reserved the turn.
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
