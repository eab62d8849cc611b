package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// parkTime is how long a turn is kept for a call's retry. The limit keeps the session from being blocked if the call isn't
// retried, or is retried on another node.
const parkTime = 2 * time.Second

// PassAfter releases the turn after a run has ended. If the worker never began the run, the turn is kept for Reenter
// instead, so that the session's later calls don't overtake the retry.
func (t *Turn) PassAfter(run driver.Run) {
	if t == nil || !neverBegan(run) {
		t.Pass()
		return
	}
	t.LeaveWorker()
	t.parked.Store(time.AfterFunc(parkTime, t.Pass))
}

func neverBegan(run driver.Run) bool {
	if run == nil {
		return false
	}
	err := run.End()
	return err != nil && (errors.Is(err, driver.ErrRevoked) || calls.NeverReached(err))
}

// Reenter returns the turn for a call's retry. It reuses last, the turn of the previous attempt, if PassAfter still keeps
// that turn, and otherwise calls Enter. last may be nil.
func (t *Table) Reenter(ctx context.Context, last *Turn, r *driver.Request, p *pool.Pool, tk *pool.Ticket) (*Turn, error) {
	if last == nil || !last.unpark() {
		return t.Enter(ctx, r, p, tk)
	}
	return t.beginTurn(ctx, last.entry, r, p, tk)
}

// unpark stops the timer of PassAfter, and reports whether the turn was still kept. If so, the caller must release the
// turn.
func (t *Turn) unpark() bool {
	timer := t.parked.Load()
	return timer != nil && timer.Stop()
}

// beginTurn returns the Turn for a call that has just got the turn of s. After an error it releases the turn.
func (t *Table) beginTurn(ctx context.Context, s *Entry, r *driver.Request, p *pool.Pool, tk *pool.Ticket) (*Turn, error) {
	tk.LeaveWhen(s.gone)
	turn := &Turn{table: t, entry: s, req: r}
	if err := turn.prepare(ctx, p); err != nil {
		turn.Pass()
		return nil, err
	}
	tk.LeaveAtLeaseEnd(turn.leaseOver)
	return turn, nil
}
