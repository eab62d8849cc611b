package host

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restoreForEnd is sessions.Engine.Restore. It waits for a worker as a call does.
func (h *Host) restoreForEnd(ctx context.Context, turn *sessions.Turn, hurried <-chan struct{}) (sessions.HeldSlot, error) {
	if err := h.gate.enter(onlyWhileOpen); err != nil {
		return nil, err
	}
	s := turn.Entry()
	ctx, cancel := h.withCallTimeout(ctx)
	defer cancel()
	c := h.hookCall(ctx, s.Pool(), driver.Request{Tool: driver.HookRestore, Session: s.ID(), MustExist: true})
	t := pool.NewTicket(s.Pool(), c.id, c.req, nil)
	defer t.Close()
	t.LeaveAtLeaseEnd(turn.LeaseOver())
	g, err := checkoutUnlessHurried(ctx, turn, t, hurried)
	if err != nil {
		h.gate.leave()
		return nil, err
	}
	a, err := c.restoreIn(ctx, turn, g)
	if a != nil {
		cancel()
		h.watchHook(ctx, a) // It frees the slot, passes the turn, and leaves the gate.
		return nil, err
	}
	turn.Pass()
	slot := endSlot{call: c, grant: g}
	if err != nil {
		slot.Release()
		return nil, err
	}
	return slot, nil
}

func checkoutUnlessHurried(ctx context.Context, turn *sessions.Turn, t *pool.Ticket, hurried <-chan struct{}) (*pool.Grant, error) {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watching.Go(func() {
		select {
		case <-hurried:
			cancel(errdefs.New(errdefs.QueueTimeout, "a new call needed the session's id"))
		case <-ctx.Done():
		}
	})
	return turn.Entry().Pool().Checkout(ctx, turn.Placement(), t)
}

// endSlot is the slot of a session's last wake. It has a place in the gate, so a host that stops waits for the close hook.
type endSlot struct {
	call  *Call
	grant *pool.Grant
}

// Run implements sessions.HeldSlot.
func (s endSlot) Run(ctx context.Context, hook sessions.Hook) error {
	h, r := s.call.host, hookRun{Hook: hook, pool: s.grant.Pool(), home: s.grant.Member()}
	a, err := h.startHook(ctx, s.call, s.grant, r)
	if err != nil {
		s.Release()
		return err
	}
	h.gate.leave() // The hook has a place of its own.
	err = h.awaitHook(ctx, a, r)
	return err
}

// Release implements sessions.HeldSlot.
func (s endSlot) Release() {
	s.grant.Release()
	s.call.host.gate.leave()
}
