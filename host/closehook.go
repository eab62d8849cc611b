package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxCloseHooks is the number of close hooks that run at once.
const maxCloseHooks = 32

// moveHookWait is the limit for close hooks that no call waits for.
const moveHookWait = 30 * time.Second

// leaseRetry is the pause before a hook that couldn't start for want of a lease is tried again.
const leaseRetry = 250 * time.Millisecond

// notifyMoved runs the close hook of a session that has moved, in the background. No call
// waits for it, so a busy home has moveHookWait.
func (h *Host) notifyMoved(n *sessions.CloseNotice) {
	if !n.Due() {
		return
	}
	h.background(func() { h.runCloseHook(context.Background(), n, moveHookWait) })
}

// notifyClosed runs the close hook of a session in the background, and calls rest after it.
// The closer doesn't wait, but the next call under the session's id does, for
// sessions.CloseHookWait at most. Otherwise the worker could get the new session's open hook
// first, and apply the close hook to the new session.
func (h *Host) notifyClosed(n *sessions.CloseNotice, rest func()) {
	h.notifyEnded(context.Background(), n, sessions.CloseHookWait, rest)
}

// notifyExpired is notifyClosed for a session that has expired. Mostly no call waits for it,
// so a busy home has moveHookWait. A call that does wait ends ctx.
func (h *Host) notifyExpired(ctx context.Context, n *sessions.CloseNotice, rest func()) {
	h.notifyEnded(ctx, n, moveHookWait, rest)
}

func (h *Host) notifyEnded(ctx context.Context, n *sessions.CloseNotice, timeout time.Duration, rest func()) {
	if !n.Due() {
		rest()
		return
	}
	told := h.background(func() {
		h.runCloseHook(ctx, n, timeout)
		rest()
	})
	if !told {
		rest()
	}
}

// background runs f in a goroutine that Run waits for. It returns false, without running f,
// once the host has stopped taking work.
func (h *Host) background(f func()) bool {
	if h.gate.enter(alsoWhileDraining) != nil {
		return false
	}
	h.work.Go(func() {
		defer h.gate.leave()
		f()
	})
	return true
}

// runCloseHook runs a close hook, if the home has a free slot within timeout.
func (h *Host) runCloseHook(ctx context.Context, n *sessions.CloseNotice, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	hook, err := n.Hook()
	if err != nil {
		h.logNotTold(n, err)
		return
	}
	if slot := n.TakeSlot(); slot != nil {
		h.logNotTold(n, slot.Run(ctx, hook))
		return
	}
	select {
	case h.closeHookSlots <- struct{}{}:
		defer func() { <-h.closeHookSlots }()
	case <-ctx.Done():
		h.logNotTold(n, errdefs.Ended(ctx, "while the close hooks of other sessions ran"))
		return
	case <-h.stopping:
		return
	}
	h.logNotTold(n, h.runHookWithLease(ctx, hookRun{Hook: hook, pool: n.Pool, home: n.Home, isLast: h.leavingSince.Load() != nil}))
}

// runHookWithLease runs a hook in a slot of its own, and waits while a missing lease keeps the hook from its worker. A
// fenced that comes from the worker is final, because the session has a newer epoch.
func (h *Host) runHookWithLease(ctx context.Context, r hookRun) error {
	a, err := h.beginHook(ctx, r)
	for errdefs.ReasonOf(err) == errdefs.Fenced && h.keepsWorkers() && h.sleep(ctx, leaseRetry) {
		a, err = h.beginHook(ctx, r)
	}
	if err == nil {
		err = h.awaitHook(ctx, a, r)
	}
	return err
}

// keepsWorkers is false once a stop has begun that ends the workers.
func (h *Host) keepsWorkers() bool { return h.gate.stage.Load() == gateOpen || h.leaving.Load() }

// logNotTold logs that a close hook has failed. No caller gets that error, so the line has the
// level that is shown by default. logNotTold does nothing if err is nil.
func (h *Host) logNotTold(n *sessions.CloseNotice, err error) {
	if err != nil {
		h.log.Error("the end of a session on its worker has failed", "session", n.Session, "worker", n.Home.ID(), "error", err)
	}
}

// hookRun is a hook that runs by itself, and not in the slot of a call.
type hookRun struct {
	sessions.Hook

	pool    *pool.Pool
	home    *pool.Member
	session *sessions.Entry // set: the hook's worker is killed when this node ceases to own the session; nil: the hook may go on

	priority driver.Priority // the hook's priority among the calls that wait for the home
	isLast   bool            // it gets a slot of a pool that is closed
}

// beginHook waits for a slot of the session's home, and starts the hook in it.
func (h *Host) beginHook(ctx context.Context, r hookRun) (*attempt, error) {
	c, g, err := h.hookSlot(ctx, r)
	if err != nil {
		return nil, err
	}
	a, err := h.startHook(ctx, c, g, r)
	if err != nil {
		g.Release()
	}
	return a, err
}

// awaitHook waits for the end of a hook that beginHook has started.
func (h *Host) awaitHook(ctx context.Context, a *attempt, r hookRun) error {
	ended := h.watchHook(ctx, a)
	_, err := lastOf(ctx, a.run)
	a.grant.NoteCrash(err)
	a.releaseIfDone()
	if r.session != nil {
		h.awaitEnd(r.pool, ended) // the result may come before the slot is free
	}
	if err != nil {
		return hookFailed(r.Name, r.pool, r.home, err)
	}
	return nil
}

// hookSlot waits for a slot of the session's home. It returns the call under whose id the hook
// runs.
func (h *Host) hookSlot(ctx context.Context, r hookRun) (*Call, *pool.Grant, error) {
	c := h.hookCall(ctx, r.pool, driver.Request{Tool: r.Name, Session: r.Session, Priority: r.priority})
	t := pool.NewTicket(r.pool, c.id, c.req, nil)
	defer t.Close()
	g, err := r.pool.Checkout(ctx, pool.Placement{Home: r.home, Strict: driver.AffinityStrictQueue, Session: r.Session, IsLast: r.isLast}, t)
	return c, g, err
}

// hookCall is a call of the host's own, under whose id hooks run. It isn't counted.
func (h *Host) hookCall(ctx context.Context, p *pool.Pool, r driver.Request) *Call {
	deadline, _ := ctx.Deadline()
	return &Call{host: h, id: h.newCallID(), req: r, target: target{tool: &driver.Tool{Name: r.Tool}, pool: p}, ctx: callContext{deadline: deadline}}
}

// watchHook watches a hook in the background, because its process may hang in the kernel and
// outlive the host. ended is closed when the hook has ended and its slot is free.
func (h *Host) watchHook(ctx context.Context, a *attempt) (ended <-chan struct{}) {
	free := make(chan struct{})
	over := a.onRelease
	a.onRelease = func() {
		if over != nil {
			over()
		}
		close(free)
	}
	h.work.Go(func() { a.watch(ctx) })
	return free
}

// awaitEnd waits for the end of a hook on a worker of p. A hook that was cancelled has
// CancelGrace. Then the other calls of its worker have NeighbourGrace, and the worker is
// killed.
func (h *Host) awaitEnd(p *pool.Pool, ended <-chan struct{}) {
	cfg := p.Config()
	t := time.NewTimer(cfg.CancelGrace + max(cfg.NeighbourGrace, 0) + pool.KillWait)
	defer t.Stop()
	select {
	case <-ended:
	case <-t.C:
	case <-h.stopping:
	}
}

// startHook starts a hook on the worker that g is a slot of.
func (h *Host) startHook(ctx context.Context, c *Call, g *pool.Grant, r hookRun) (*attempt, error) {
	if err := h.gate.enter(alsoWhileDraining); err != nil {
		return nil, err
	}
	g.BindSession(r.Epoch, r.Local)
	a := &attempt{call: c, grant: g, began: h.clock(), isHook: true}
	err := r.session.AddHook(g)
	if err == nil {
		a.run, err = h.handHook(ctx, c, g, r)
	}
	if err != nil {
		r.session.RemoveHook(g)
		h.gate.leave()
		return nil, err
	}
	a.onRelease = func() { r.session.RemoveHook(g) }
	return a, nil
}

// handHook hands the hook to the worker.
func (h *Host) handHook(ctx context.Context, c *Call, g *pool.Grant, r hookRun) (driver.Running, error) {
	run, err := g.Worker().Start(ctx, r.Call(ctx, c.id))
	if err != nil {
		return nil, c.notStarted(ctx, g, err)
	}
	return run, nil
}
