package host

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// newCallIDs makes the host's table of call ids.
func (h *Host) newCallIDs() *callids.Table {
	cfg := callids.Config{
		Node: h.cfg.Node, ResultTTL: h.cfg.ResultTTL, ResultMemory: h.cfg.ResultMemory, ResumeWait: h.cfg.ResumeWait,
		FetchTimeout: h.cfg.StreamTimeout, DeadlineMargin: toolTimeoutMargin, AdoptWait: sessions.AdoptWait,
		QuorumWait: h.cfg.QuorumWait, MaxIDs: h.cfg.MaxCallIDs, Nodes: h.routes.locator(), KeepsBothForms: h.cfg.KeepsBothForms,
	}
	if !h.cfg.IDsInMemory {
		cfg.Claims = h.cfg.Registry.Claims()
	}
	engine := callids.Engine{
		Go: h.life.Go, Stopping: h.life.Stopping(), UntilStopping: h.life.UntilStopping,
		Leaving: h.life.IsLeaving, Describe: h.resolver.describe, Tools: h.allTools, IsLocal: h.isLocal, RunsElsewhere: h.runsElsewhere, Resume: h.handover.takeResumed,
		AwaitOwnSession: h.awaitOwnSession, SendJob: h.routes.sendJob, AwaitStop: h.awaitStop, Explain: h.handover.resumables.Explain, Doubt: h.handover.doubt,
	}
	return callids.New(cfg, engine, h.sessions.Table)
}

func (s *resolver) describe(ctx context.Context, r driver.Request) (inPool, idempotent bool) {
	t, err := s.resolve(ctx, r)
	if err != nil {
		return false, r.Idempotent
	}
	return t.pool != nil, r.Idempotent || t.tool.Idempotent
}

func (s *resolver) isIdempotent(ctx context.Context, r driver.Request) bool {
	_, idempotent := s.describe(ctx, r)
	return idempotent
}

func (h *Host) allTools() []driver.OfferedTool { return h.Tools("") }

func (h *Host) isLocal(ctx context.Context, r driver.Request) bool {
	if r.Session == "" {
		return false
	}
	if record, err := h.cfg.Registry.Session(ctx, r.Session); err == nil {
		return record.Local()
	}
	return r.Availability == driver.AvailabilityLocal
}

func (h *Host) runsElsewhere(ctx context.Context, id driver.SessionID) bool {
	record, err := h.cfg.Registry.Session(ctx, id)
	return err == nil && record.Home != "" && h.routes != nil && h.routes.isElsewhere(ctx, id) && h.routes.serves(record.Owner.Node)
}

// openByID is openHere for a call whose caller has given it an id.
func (c *Call) openByID(o opening) error {
	h := c.host
	if c.op == calls.Run {
		h.callIDs.Note(c.id)
		return c.openRun(o)
	}
	if c.isLookup() { // it runs nothing, and no other node has the call
		o.admission = lifetime.WhileDraining
	}
	if err := h.life.Enter(o.admission); err != nil {
		return err
	}
	resumable := c.enterResumable()
	reading, err := c.readByID(o)
	if err != nil {
		h.handover.leaveResumable(resumable)
		h.life.Exit()
		return err
	}
	a := &attempt{call: c, run: reading.Running, place: &reading.Place, atHome: reading.Place.Home, resumable: resumable}
	isReader, askedTool := !c.op.MayRun(), c.req.Tool
	watched := make(chan struct{})
	hasJoined := !isReader && c.poolOfRun.Load() == nil
	if hasJoined || (isReader && !c.isForwarded) {
		a.reopen = func(ctx context.Context) error {
			select { // The next attempt changes what this attempt's watcher reads.
			case <-watched:
			case <-ctx.Done():
				return c.locate(errdefs.Ended(ctx, "while the call was looked for again"))
			}
			c.req.Tool = askedTool
			again, cancel := furtherOpening(ctx, o.whole)
			defer cancel()
			if err := c.openByID(again); err != nil {
				return c.locate(err)
			}
			return nil
		}
	}
	c.req.Tool = reading.Tool
	c.target.tool = &driver.Tool{Name: reading.Tool, Idempotent: c.isClaimed && c.req.Stream && h.resolver.isIdempotent(o.wait, c.req)}
	if !c.isClaimed {
		c.retryStart = nil
	}
	c.attempt.Store(a)
	h.life.Go(func() {
		defer close(watched)
		ctx, cancel := reading.Context(o.whole)
		defer cancel()
		a.watch(ctx)
	})
	return nil
}

// inCallersForm gives the reader of an id or a job its form of a message. The node that has the reader picks the
// form, so other nodes pass all forms on.
func (c *Call) inCallersForm(m driver.Message) (_ driver.Message, err error) {
	if c.op == calls.Run || c.op.GivesState() || c.isForwarded || c.req.Form == driver.FormBoth || len(m.Payload) == 0 {
		return m, nil
	}
	m.Payload, err = forms.ReaderOf(&c.req).Pick(m.Payload)
	return m, err
}

// mayTakeOver reports whether the deadline of an id's first caller has passed before the tool began, while
// this caller has time left. The id is free then, and this caller runs the call. For a caller that only
// reads, it reports whether the job has moved to another node.
func (a *attempt) mayTakeOver(err error) bool {
	if a.reopen == nil {
		return false
	}
	if !a.call.op.MayRun() {
		return calls.HasJobMoved(err)
	}
	e := errdefs.Of(err)
	return e.Reason == errdefs.Deadline && e.NotBegun && !e.MayHaveRun && time.Now().Before(a.call.ctx.deadline)
}

// readByID joins the call with c's id, or runs it first.
func (c *Call) readByID(o opening) (callids.Reading, error) {
	if err := c.host.awaitOwnSession(o.wait, c.req); err != nil {
		return callids.Reading{}, err
	}
	start := func(ctx context.Context, d callids.Detached) (callids.Run, error) {
		run := c.host.newDetached(d)
		run.hasDefaultDeadline = c.hasDefaultDeadline
		run.span, run.borrowsSpan = c.span, true
		err := run.openRun(acceptedOpening(ctx))
		c.poolOfRun.Store(run.target.pool)
		return run.opened(err)
	}
	return c.host.callIDs.Open(o.wait, callids.Caller{Request: c.req, Deadline: c.ctx.deadline, Whole: o.whole, FromPeer: c.isForwarded, Digest: c.digest, Start: start})
}

// awaitOwnSession waits until this node has the recorded session of a request, with the calls of its
// last home, because that worker may still be adopted, or its node may come back. It fails with
// session_moved if another node gets the session.
func (h *Host) awaitOwnSession(ctx context.Context, r driver.Request) error {
	if h.routes == nil || h.resolver.recorded(ctx, r.Session) == nil || h.resolver.hostTool(ctx, r) != nil { // a host tool runs on any node
		return nil
	}
	moved := func() bool { return h.routes.isElsewhere(ctx, r.Session) }
	h.callIDs.AwaitSession(ctx, r.Session, moved)
	if moved() { // the registry knows that before the table of sessions does
		return driver.SessionMoved(r.Session)
	}
	return nil
}

// awaitStop is callids.Engine.AwaitStop. A pool ends a tool that doesn't stop within cancel_grace. Nothing
// can end a host tool, so it isn't waited for.
func (h *Host) awaitStop(run callids.Run) {
	if c, isOwn := run.(*Call); isOwn && c.target.pool != nil {
		select {
		case <-c.attempt.Load().run.Done():
		case <-h.life.Stopping():
		}
	}
}

// newDetached makes a call that goes on without its caller, and stays on this node.
func (h *Host) newDetached(d callids.Detached) *Call {
	return &Call{
		host: h, id: d.Request.CallID, req: d.Request, arrived: h.clock(), ctx: callContext{deadline: d.Deadline}, endDetached: d.Cancel, isForwarded: true,
		op: calls.OpOf(&d.Request), digest: d.Digest, runNumber: d.Number,
	}
}

// distrustRefusal keeps a named call's id from being freed by an error that its tool may have returned, or
// that follows an earlier run. A worker without the capability marks_runs sends its tool's error as if it were its own.
func (a *attempt) distrustRefusal(err error) error {
	c := a.call
	if !c.req.Named {
		return err
	}
	if errdefs.Of(err).NotBegun && (c.target.host != nil || c.tries.reruns > 0) {
		return calls.HasBegun(err)
	}
	if a.grant == nil || marksRuns(a.grant.Worker().Description()) {
		return err
	}
	metDeadWorker := calls.NeverReached(err) && errdefs.ReasonOf(err) != errdefs.Draining && pool.IsDone(a.grant.Worker().Done())
	if calls.Refused(err) && !metDeadWorker {
		return calls.HasBegun(err)
	}
	return err
}

// markOwnRefusal sets Ran on what looks like a refusal, but may be what the tool has returned. A door
// would otherwise send the call again.
func (a *attempt) markOwnRefusal(err error) error {
	isUnmarked := a.call.target.host != nil || (a.grant != nil && !marksRuns(a.grant.Worker().Description()))
	if !isUnmarked || !calls.Refused(err) || calls.NeverReached(err) {
		return err
	}
	e := *errdefs.Of(err)
	e.Ran = true
	return &e
}

// marksRuns reports whether a worker marks its tools' errors as having run. Every Python SDK does.
func marksRuns(d driver.Description) bool {
	return strings.HasPrefix(d.Runtime, "cpython") || slices.Contains(d.Capabilities, "marks_runs")
}
