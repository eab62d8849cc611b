package host

import (
	"context"

	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/tracing"
	"github.com/snakepit-go/snakepit/internal/identity"
)

// begin makes an attempt. Once begin has succeeded, watch is responsible for the end of the attempt.
func (c *Call) begin(o opening) error {
	if err := c.host.life.Enter(o.admission); err != nil {
		return err
	}
	resumable := c.target.pool != nil && c.enterResumable()
	a, err := c.try(o.wait)
	if err != nil && c.makeRoomForSession(o.wait, err) {
		a, err = c.try(o.wait)
	}
	if err != nil {
		c.host.handover.leaveResumable(resumable)
		c.host.life.Exit()
		return err
	}
	c.attempt.Store(a)
	a.resumable = resumable
	a.whole = o.whole
	if a.grant == nil || !c.isAwaited() || !c.host.unwatched.add(a) {
		a.startWatch()
	}
	return nil
}

// enterResumable counts the call in Handover.resumables if its caller would ask the next host for the
// result. It reports whether the call was counted.
func (c *Call) enterResumable() bool {
	if !c.req.Resumable || c.host.cfg.ResumeWait == 0 {
		return false
	}
	c.host.handover.resumables.Add()
	return true
}

// beginAgain makes another attempt, and gives up when either context ends.
func (c *Call) beginAgain(ctx, whole context.Context) error {
	o, cancel := furtherOpening(ctx, whole)
	defer cancel()
	return c.begin(o)
}

// try waits for the session's turn and a worker, and starts the call there.
func (c *Call) try(ctx context.Context) (*attempt, error) {
	h := c.host
	if c.target.host != nil {
		return c.runLocal(ctx), nil
	}
	line := pool.LineageOf(ctx)
	if line.Has(c.req.Session) && !h.sessions.Concurrent(c.req.Session) {
		return nil, pool.OwnAncestor()
	}
	t := pool.NewTicket(c.target.pool, c.id, c.req, line)
	defer t.Close()
	t.ReadKeys(&c.req)
	if c.tries.revoked {
		t.WasRevoked()
	} else if c.isRevocable() {
		t.AllowRevoking()
	}
	if c.req.Session == "" && c.req.OtherNodes {
		t.LeaveAtLeaseEnd(h.sessions.LeaseOver())
	}
	turn, err := h.sessions.Reenter(ctx, c.lastTurn(), &c.req, c.target.pool, t)
	if err != nil {
		c.target.pool.TellIfFull(err)
		return nil, err
	}
	if err := h.callIDs.AwaitResumed(ctx, c.req.Session); err != nil {
		turn.Pass()
		return nil, err
	}
	if turn.Entry().UsesMemory() {
		h.sessions.Memory.LetCheckpointPass(ctx, c.req.Session, c.req.Tool)
	}
	if jobs.IsRunID(c.id) {
		return c.placeJob(ctx, turn, t)
	}
	return c.placeInTurn(ctx, turn, t)
}

// makeRoomForSession reports whether a call that was refused for max_sessions should try again. A pool with a worker
// for each session has other quotas with the same reason, for which no session expires.
func (c *Call) makeRoomForSession(ctx context.Context, refusal error) bool {
	h, p := c.host, c.target.pool
	if c.attempt.Load() != nil || (p != nil && p.Config().Settings.PerSession && h.sessions.Room() > 0) {
		return false
	}
	return h.sessions.MakeRoom(ctx, refusal, h.epoch.Add(c.arrived))
}

// runLocal runs a host tool for a Go caller.
func (c *Call) runLocal(ctx context.Context) *attempt {
	ctx = identity.WithSession(pool.WithNested(ctx), string(c.req.Session))
	ctx = identity.WithReplica(ctx, c.req.Replica)
	if c.span != nil || !trace.SpanContextFromContext(ctx).IsValid() { // else the caller's own span stays current
		ctx = tracing.Extract(ctx, c.req.Metadata)
	}
	ctx, stop := context.WithCancelCause(ctx)
	run := newLocalRun(stop)
	args := c.req.Joined().Payload
	function := c.host.tools.Function(c.target.host)
	function.Func = c.orElsewhere()
	c.host.life.Go(func() { function.RunHere(ctx, args, run.finish) })
	return &attempt{call: c, run: run, atHome: true}
}
