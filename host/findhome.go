package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
)

// findHome gives a new home to a session that has none, and runs the restore hook there, as its
// next call would. It waits for the session's turn and a worker as a call does. If it fails,
// the session's next call finds the home.
func (h *Host) findHome(ctx context.Context, s *sessions.Entry) {
	if h.gate.enter(alsoWhileDraining) != nil {
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := h.hookCall(ctx, s.Pool(), driver.Request{Tool: driver.HookRestore, Session: s.ID(), MustExist: true})
	a, err := c.bindSession(ctx, s)
	if err != nil {
		h.log.Info("a session has no home until its next call", "session", s.ID(), "error", err)
	}
	if a != nil {
		cancel() // makes watch kill the worker if the hook doesn't stop
		h.awaitEnd(s.Pool(), h.watchHook(ctx, a))
		return // watch leaves the gate
	}
	h.gate.leave()
}

// findHomesLater is findHome in the background, for one session after the other.
func (h *Host) findHomesLater(ctx context.Context, sessions []*sessions.Entry) {
	h.background(func() {
		for _, s := range sessions {
			if s.NeedsHome() {
				h.findHome(context.WithoutCancel(ctx), s)
			}
		}
	})
}

// bindSession binds the session to a worker and runs the hook that is due there. An attempt
// along with an error is a hook that hasn't stopped yet.
func (c *Call) bindSession(ctx context.Context, s *sessions.Entry) (a *attempt, err error) {
	p := c.target.pool
	t := pool.NewTicket(p, c.id, c.req, nil)
	defer t.Close()
	turn, err := c.host.sessions.Enter(ctx, &c.req, p, t)
	if err != nil {
		return nil, err
	}
	if s.NeedsHome() { // otherwise a call has given the session a home meanwhile
		a, err = c.restoreAt(ctx, turn, t)
	}
	if a == nil {
		turn.PassUnused()
	}
	return a, err
}

// restoreAt is bindSession for the call that has the session's turn.
func (c *Call) restoreAt(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (a *attempt, err error) {
	g, err := c.target.pool.Checkout(ctx, turn.Placement(), t)
	if err != nil {
		return nil, err
	}
	a, err = c.restoreIn(ctx, turn, g)
	if a == nil {
		g.Release()
	}
	return a, err
}

// restoreIn is restoreAt in the slot g.
func (c *Call) restoreIn(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (a *attempt, err error) {
	atHome, err := turn.EnsureHome(ctx, g)
	if err == nil {
		a, err = c.loadMemory(ctx, turn, g)
	}
	if err == nil {
		a, err = c.runOpenHook(ctx, turn, g)
	}
	if err == nil {
		turn.MarkReached(atHome) // the home now holds restored state, which is lost if the home dies
	}
	return a, err
}
