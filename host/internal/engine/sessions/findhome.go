package sessions

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restoreCall is an internal call that runs no tool. It only gives a session a home, and restores it there.
type restoreCall struct {
	Call

	request driver.Request
	ticket  *pool.Ticket
}

// newRestoreCall returns a restoreCall for a session. The caller closes its ticket.
func (l *Lifecycle) newRestoreCall(s *Entry) *restoreCall {
	c := &restoreCall{
		Call:    Call{ID: l.life.NewCallID(), Tool: driver.HookRestore},
		request: driver.Request{Tool: driver.HookRestore, Session: s.id, MustExist: true},
	}
	c.ticket = pool.NewTicket(s.Pool(), c.ID, c.request, nil)
	return c
}

// restoreIn binds the session of the slot's turn to a home, and restores the session there. After an error, the caller
// checks IsKeptByHook before it releases the grant.
func (s *slot) restoreIn(ctx context.Context) error {
	turn := s.turn
	atHome, err := turn.EnsureHome(ctx, s.grant)
	if err == nil {
		err = s.arrive(ctx)
	}
	if err == nil {
		turn.MarkReached(atHome) // The home now holds restored state, which is lost if the home dies.
	}
	return err
}

// findHome gives a new home to a session that has none, and runs the restore hook there, as the session's next call would.
// It waits for the session's turn and a worker as a call does. If findHome fails, the session's next call finds a home.
func (l *Lifecycle) findHome(ctx context.Context, s *Entry) {
	if l.life.Enter(lifetime.WhileDraining) != nil {
		return
	}
	defer l.life.Exit()
	if err := l.restoreInTurn(ctx, s); err != nil {
		l.log.Info("a session has no home until its next call", "session", s.id, "error", err)
	}
}

func (l *Lifecycle) restoreInTurn(ctx context.Context, s *Entry) error {
	c := l.newRestoreCall(s)
	defer c.ticket.Close()
	turn, err := l.Enter(ctx, &c.request, s.Pool(), c.ticket)
	if err != nil {
		return err
	}
	defer turn.PassUnused()
	if !s.NeedsHome() { // A call has given the session a home meanwhile.
		return nil
	}
	g, err := s.Pool().Checkout(ctx, turn.Placement(), c.ticket)
	if err != nil {
		return err
	}
	slot := l.slotOfCall(turn, g, c.Call)
	err = slot.restoreIn(ctx)
	if IsKeptByHook(turn) {
		slot.awaitStop()
	} else {
		g.Release()
	}
	return err
}

// findHomesLater calls findHome in the background, one session at a time, for each of the sessions that needs a home.
func (l *Lifecycle) findHomesLater(ctx context.Context, all []*Entry) {
	l.life.Background(func() {
		for _, s := range all {
			if s.NeedsHome() {
				l.findHome(context.WithoutCancel(ctx), s)
			}
		}
	})
}

// restoreForEnd restores a session on a worker so that its close hook can run, and returns the slot for that hook (see
// Engine.Restore). It waits for a worker as a call does.
func (l *Lifecycle) restoreForEnd(ctx context.Context, turn *Turn, hurried <-chan struct{}) (HeldSlot, error) {
	if err := l.life.Enter(lifetime.WhileServing); err != nil {
		return nil, err
	}
	defer l.life.Exit()
	ctx, cancel := l.WithCallTimeout(ctx)
	defer cancel()
	c := l.newRestoreCall(turn.entry)
	defer c.ticket.Close()
	c.ticket.LeaveAtLeaseEnd(turn.LeaseOver())
	g, err := checkoutUnlessHurried(ctx, turn, c.ticket, hurried)
	if err != nil {
		return nil, err
	}
	err = l.slotOfCall(turn, g, c.Call).restoreIn(ctx)
	if IsKeptByHook(turn) {
		return nil, err
	}
	turn.Pass()
	if err != nil {
		g.Release()
		return nil, err
	}
	_ = l.life.Enter(lifetime.Always) // It can't fail. A host that stops waits for the close hook.
	return endSlot{&slot{lifecycle: l, grant: g, session: turn.entry.id, call: c.Call}}, nil
}

func checkoutUnlessHurried(ctx context.Context, turn *Turn, t *pool.Ticket, hurried <-chan struct{}) (*pool.Grant, error) {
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
	return turn.entry.Pool().Checkout(ctx, turn.Placement(), t)
}

// endSlot is the slot in which a sleeping session was woken to run its close hook.
type endSlot struct{ slot *slot }

// Run implements HeldSlot.
func (e endSlot) Run(ctx context.Context, hook Hook) error {
	defer e.Release()
	ctx, cancel := e.slot.untilCut(ctx)
	defer cancel()
	return e.slot.run(ctx, hook)
}

// Release implements HeldSlot.
func (e endSlot) Release() { e.slot.release() }
