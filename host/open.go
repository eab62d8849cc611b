package host

import (
	"context"
	"errors"

	"go.opentelemetry.io/otel/trace"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/carry"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/tracing"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/cells"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Open starts a call on a worker. It blocks until the call has started: while the pool
// starts, while earlier calls of its session run, and while no worker is free, but for the
// latter two never longer than queue_timeout. ctx bounds the whole call, not only Open:
// when it ends, so does the call. Without a deadline in ctx the host's call_timeout
// applies, or its stream_timeout. Read the call to its end, or close it.
//
// Errors: queue_full, queue_timeout, no_workers, pool_not_found, tool_not_found,
// invalid_tool_name, invalid_arguments, payload_too_large, session_not_found,
// session_expired, session_quota, call_cycle, pool_starting, start_failed, circuit_open,
// conflict, draining, deadline, cancelled, and those of the registry. The call hasn't run then.
//
// Among several nodes a call of a session goes to the session's owner, and waits while
// there is none. A call without a session goes to a node that has its tool. Errors may then
// be those of the other node, and no_quorum when the call's time is over before this node
// has a lease again. A call that the other node never answered may have run.
func (h *Host) Open(ctx context.Context, req driver.Request) (*Call, error) {
	if req.Tool == jobwire.Tool && h.stored != nil {
		return h.askStoredJobs(ctx, req)
	}
	if carrier := carry.Of(ctx); carrier != nil {
		return h.standInFor(carrier.Open(ctx, carriedEngine{h}, req))
	}
	return h.start(h.newCall(ctx, req))
}

// start is Open for a call of newCall.
func (h *Host) start(ctx context.Context, c *Call) (*Call, error) {
	c.id = c.req.CallID
	if c.id == "" {
		c.id = h.life.NewCallID()
	}
	c.startSpan(ctx)
	return c.opened(h.openOrReadJob(ctx, c))
}

// newCall makes a call and the context that bounds it.
func (h *Host) newCall(ctx context.Context, req driver.Request) (context.Context, *Call) {
	c := &Call{host: h, req: req, op: calls.OpOf(&req), arrived: h.clock()}
	own := h.of(c.isLong())
	if req.Tool == cells.Tool {
		own = c.cellDeadline(ctx, own)
	}
	c.ctx.bound(ctx, h.epoch.Add(c.arrived), own) // the host's clock was read for arrived already
	c.hasDefaultDeadline = c.ctx.cause != nil
	return &c.ctx, c
}

// isLong reports whether the call's default deadline is stream_timeout.
func (c *Call) isLong() bool {
	isUpload := c.req.Input && c.req.Declared
	return c.req.Stream || isUpload || driver.IsPatient(&c.req)
}

// opened returns a call that has started, or ends it with the error that prevented the
// start.
func (c *Call) opened(err error) (*Call, error) {
	if err == nil {
		return c, nil
	}
	e := c.locate(c.host.resumables.Explain(err))
	c.end(e)
	return nil, e
}

func (h *Host) open(ctx context.Context, c *Call) error {
	if err := c.req.Validate(); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "before the call reached the host")
	}
	if h.routes != nil {
		return h.routes.open(ctx, c)
	}
	return h.openHere(firstOpening(ctx), c)
}

// openHere runs a call on this node.
func (h *Host) openHere(o opening, c *Call) error {
	// A job that follows its session has just moved, and ids in memory would stay behind.
	maySpread := c.op.MayRun() && c.op != calls.TakeJob && !h.cfg.IDsInMemory
	if maySpread && h.sessions.Spread(o.wait, &c.req) {
		return driver.SessionMoved(c.req.Session)
	}
	if c.req.CallID != "" {
		return h.openByID(o, c)
	}
	return h.openRun(o, c)
}

// openRun is openHere for a call that needs a run of its own.
func (h *Host) openRun(o opening, c *Call) error {
	if err := c.resolveTarget(o.wait); err != nil {
		return err
	}
	if c.target.pool == nil {
		c.retryStart = nil // a host tool runs once
		return h.begin(o, c)
	}
	if c.attempt.Load() != nil { // a further attempt, which the breaker has let through already
		return h.begin(o, c)
	}
	probe, err := c.admit()
	if err != nil {
		return err
	}
	c.probe.Store(probe)
	if !c.req.Input && c.retryStart == nil {
		whole := o.whole
		c.retryStart = func(ctx context.Context) error { return h.beginAgain(ctx, whole, c) }
	}
	if err = h.begin(o, c); err != nil {
		c.target.pool.GiveBackProbe(c.probe.Swap(0))
	}
	return err
}

// resolveTarget finds the tool that the call runs on this node, and counts the call at its
// pool. It does so once.
func (c *Call) resolveTarget(ctx context.Context) error {
	if c.hasTarget() {
		return nil
	}
	t, err := c.host.resolve(ctx, c.req)
	if err != nil {
		return err
	}
	c.target = t
	c.countArrival()
	return c.target.check(c.req)
}

// check refuses input that the tool can't take.
func (t target) check(r driver.Request) error {
	if r.Input && t.tool.InputStream == "" {
		return errdefs.New(errdefs.InvalidArguments, "tool %s takes no chunks", r.Tool)
	}
	lacksInput := r.RequiresInput && !r.Input && t.tool.InputStream != ""
	if lacksInput && r.Declared { // HTTP and MCP have no iterables.
		return errdefs.New(errdefs.InvalidArguments, "tool %s reads the stream %s, and the call has none", r.Tool, t.tool.InputStream)
	}
	if lacksInput {
		e := errdefs.New(errdefs.InvalidArguments, "the argument %q is the tool's input, and needs an iterable of chunks", t.tool.InputStream)
		e.Path, e.Hint = "$."+t.tool.InputStream, "pass [chunk] for one, and [] for none"
		return e
	}
	return t.checkPayload(r.PayloadSize())
}

func (t target) checkPayload(size int) error {
	limit := int64(pool.DefaultMaxPayload)
	if t.pool != nil {
		limit = t.pool.Config().Settings.MaxPayload
	}
	if int64(size) > limit {
		return errdefs.New(errdefs.PayloadTooLarge, "%d bytes; at most %d", size, limit)
	}
	return nil
}

// begin makes an attempt. Once begin has succeeded, watch is responsible for the end of the attempt.
func (h *Host) begin(o opening, c *Call) error {
	if err := h.life.Enter(o.admission); err != nil {
		return err
	}
	resumable := c.target.pool != nil && c.enterResumable()
	a, err := h.try(o.wait, c)
	if err != nil && c.makeRoomForSession(o.wait, err) {
		a, err = h.try(o.wait, c)
	}
	if err != nil {
		h.leaveResumable(resumable)
		h.life.Exit()
		return err
	}
	c.attempt.Store(a)
	a.resumable = resumable
	a.whole = o.whole
	if a.grant == nil || !c.isAwaited() || !h.unwatched.add(a) {
		a.startWatch()
	}
	return nil
}

// beginAgain makes another attempt, and gives up when either context ends.
func (h *Host) beginAgain(ctx, whole context.Context, c *Call) error {
	o, cancel := furtherOpening(ctx, whole)
	defer cancel()
	return h.begin(o, c)
}

// try waits for the session's turn and a worker, and starts the call there.
func (h *Host) try(ctx context.Context, c *Call) (*attempt, error) {
	if c.target.host != nil {
		return h.runLocal(ctx, c), nil
	}
	line := pool.LineageOf(ctx)
	if line.Has(c.req.Session) && !h.sessions.Concurrent(c.req.Session) {
		return nil, pool.OwnAncestor()
	}
	t := pool.NewTicket(c.target.pool, c.id, c.req, line)
	defer t.Close()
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
	if h.stored != nil && jobs.IsRunID(c.id) {
		return c.placeJob(ctx, turn, t)
	}
	return c.placeInTurn(ctx, turn, t)
}

// placeInTurn is place on a worker whose sandbox isn't outdated. It passes the turn on after an error.
func (c *Call) placeInTurn(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (_ *attempt, err error) {
	for sandboxes := 1; ; sandboxes++ {
		if turn, err = sessions.LeaveOldHome(ctx, turn, t); err != nil {
			return nil, err
		}
		a, err := c.place(ctx, turn, t)
		if errors.Is(err, sandbox.ErrReplaced) && sandboxes < maxOldSandboxes {
			continue
		}
		if err != nil {
			turn.Pass()
		}
		return a, turn.Explain(err)
	}
}

// place checks out a worker and starts the call on it. A call that never reached its
// worker, because that was dead already, is offered to another one.
func (c *Call) place(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*attempt, error) {
	defer turn.EndSearch()
	follower := c.host.sessions.Follow(turn, t)
	for {
		if err := turn.BeginSearch(ctx, t); err != nil {
			return nil, err
		}
		g, err := c.checkout(ctx, turn, t)
		if err != nil {
			if turn.FollowsHome(err) {
				t.GoFirst()
				continue
			}
			return nil, follower.ExplainStay(turn, err)
		}
		if !follower.MayRunIn(ctx, g) {
			continue
		}
		a, err := c.offer(ctx, turn, g)
		if err == nil || sessions.IsKeptByHook(turn) {
			return a, err
		}
		turn.LeaveWorker()
		g.Release()
		t.GoFirst()
		if errors.Is(err, sessions.ErrHomeChanged) {
			c.tries.offers-- // the call never reached the worker, so the offer doesn't count
			continue
		}
		if !calls.NeverReached(err) || !c.pause(ctx, g.Member().ID(), err, c.tries.offers == 1) {
			return nil, err
		}
	}
}

// offer starts the call on a worker, unless the breaker has opened while the call waited, or the worker's sandbox has got old.
func (c *Call) offer(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (*attempt, error) {
	if err := c.target.pool.RefusesCall(c.probe.Load()); err != nil {
		return nil, err
	}
	if err := g.CheckSandboxBefore(ctx); err != nil {
		return nil, err
	}
	c.tries.offers++
	return c.startOn(ctx, turn, g)
}

// startOn prepares the worker for the call's session, and starts the call.
func (c *Call) startOn(ctx context.Context, turn *sessions.Turn, g *pool.Grant) (*attempt, error) {
	atHome, err := c.host.sessions.Begin(ctx, turn, g, sessions.Call{ID: c.id, Tool: c.req.Tool})
	if err != nil {
		return nil, err
	}
	inv := c.invocation(g, turn, atHome)
	if c.span == nil { // A traced call asks for the state, so that its trace shows the read.
		inv.State = c.host.sessions.CarriedState(ctx, inv.Session, inv.Epoch)
	}
	run, span, err := c.startRun(ctx, g.Worker(), inv)
	if err != nil {
		return nil, sessions.NotStarted(ctx, g, err)
	}
	g.Started(run)
	turn.MarkReached(atHome)
	a := &attempt{call: c, run: run, onWorker: run, grant: g, turn: turn, atHome: atHome, span: span}
	a.countStart()
	return a, nil
}

func (c *Call) invocation(g *pool.Grant, turn *sessions.Turn, atHome bool) driver.Invocation {
	r := c.req
	inv := driver.Invocation{
		ID: c.id, Tool: r.Tool, Payload: r.Payload, Session: r.Session, Deadline: c.ctx.deadline, Stream: r.Stream, Input: r.Input,
		Metadata: r.Metadata, Tables: r.Tables, Declared: r.Declared, MorePayload: r.MorePayload, Revocable: g.Revocable(), InPlace: r.InPlace,
		Identity: r.Identity,
	}
	if r.Tool == cells.Tool {
		inv.Metadata = c.cellMetadata(g.Pool().Config(), r)
	}
	if c.target.tool.Stream && jobs.IsRunID(c.id) {
		showChunks(&inv, g.Worker().Description())
	}
	if turn != nil {
		inv.Epoch, inv.Local = turn.Terms()
		inv.Away = !atHome
	}
	inv.Keep = c.keep(g)
	if inv.Keep == driver.KeepNamed {
		inv.Digest, inv.Run = c.digest, c.runNumber
	}
	if inv.Keep != 0 {
		g.MayOutliveHost()
	}
	return inv
}

// runLocal runs a host tool for a Go caller.
func (h *Host) runLocal(ctx context.Context, c *Call) *attempt {
	ctx = identity.WithSession(pool.WithNested(ctx), string(c.req.Session))
	if c.span != nil || !trace.SpanContextFromContext(ctx).IsValid() { // else the caller's own span stays current
		ctx = tracing.Extract(ctx, c.req.Metadata)
	}
	ctx, stop := context.WithCancelCause(ctx)
	run := newLocalRun(stop)
	args := c.req.Joined().Payload
	h.life.Go(func() { h.tools.Function(c.target.host).RunHere(ctx, args, run.finish) })
	return &attempt{call: c, run: run, atHome: true}
}
