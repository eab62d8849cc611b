package host

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/results"
	"github.com/snakepit-go/snakepit/host/session"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// claimWait is how long a call of an earlier host runs before it's cancelled, unless it's named
	// or its caller has asked for it.
	claimWait = 10 * time.Second
	// listWait is for how long after the host's start calls of sessions wait for workers to list
	// theirs. One that is stuck holds up all sessions meanwhile.
	listWait = time.Second
	// resumedTTL is how long the end of such a call is kept.
	resumedTTL = time.Minute
	// resumePoll is the time between two looks at workers and sessions that are being taken over.
	resumePoll = 5 * time.Millisecond
)

// resumedCalls are the running calls of sessions that earlier hosts began. They have no turn: a
// later call may hold that already, and wait for their slot.
type resumedCalls struct {
	count atomic.Int64
	calls sync.Map // the session, by a channel that is closed when the call has ended
}

func (r *resumedCalls) add(id driver.SessionID) (end func()) {
	ended := make(chan struct{})
	r.calls.Store(ended, id)
	r.count.Add(1)
	return func() {
		r.count.Add(-1)
		r.calls.Delete(ended)
		close(ended)
	}
}

// awaitResumed holds a session's call back until the resumed ones of its session have ended.
func (h *Host) awaitResumed(ctx context.Context, c *Call) error {
	id := c.req.Session
	if id == "" || h.cfg.ResumeWait == 0 {
		return nil
	}
	for h.horizon.missing.Load() > 0 && h.clock() < listWait && h.isReattaching() && pool.Sleep(ctx, resumePoll) {
	}
	if h.resumed.count.Load() == 0 || h.sessions.Concurrent(id) {
		return nil
	}
	for key, of := range h.resumed.calls.Range {
		if ended, _ := key.(chan struct{}); of == id {
			select {
			case <-ended:
			case <-ctx.Done():
				return errdefs.Ended(ctx, "while a call of its session from the last host still ran")
			}
		}
	}
	return nil
}

func (h *Host) isReattaching() bool {
	return !pool.IsDone(h.seated) || slices.ContainsFunc(h.order, func(p *pool.Pool) bool { return len(p.StartingReattached()) > 0 })
}

// findCall returns the entry of a request's id, once all workers that may have it have told their
// calls; nil: there is none.
func (h *Host) findCall(ctx context.Context, r driver.Request) (*results.Entry, error) {
	if h.routes != nil && r.Session != "" && h.recorded(ctx, r.Session) != nil && h.hostTool(ctx, r) == nil { // that runs on any node
		moved := func() bool { return h.routes.isElsewhere(ctx, r.Session) }
		h.awaitSession(ctx, r.Session, moved) // its last home may be adopted, or its node may be back
		if moved() {                          // the registry knows that before the table does
			return nil, driver.SessionMoved(r.Session)
		}
	}
	for {
		settled := pool.IsDone(h.seated) && h.horizon.missing.Load() <= 0 || !h.isReattaching()
		if e := h.results.Find(r.CallID); e != nil || settled {
			return e, nil
		}
		if !pool.Sleep(ctx, resumePoll) {
			return nil, errdefs.Ended(ctx, "while the workers of the last host were reattached")
		}
	}
}

// awaitSession returns a session once this node may run its calls and its home is settled; nil:
// the node doesn't get it within adoptWait, or giveUp has returned true.
func (h *Host) awaitSession(ctx context.Context, id driver.SessionID, giveUp func() bool) *session.Entry {
	for end := h.clock() + adoptWait; ; {
		if s := h.sessions.Find(id); s != nil {
			if state, err := s.Await(ctx); err == nil && state.Open() && h.sessions.Owns(state.Record) == nil {
				return s
			}
		}
		if giveUp() || h.clock() > end || !pool.Sleep(ctx, resumePoll) || pool.IsDone(h.stopping) {
			return nil
		}
	}
}

// resumeCalls is pool.Env.Resume.
func (h *Host) resumeCalls(kept pool.Kept) {
	for i, k := range kept.Calls {
		call := results.Call{ID: k.ID, Tool: k.Tool, Session: k.Session, Stream: k.Stream, Named: k.Named, FirstChunk: k.FirstChunk, TTL: resumedTTL}
		if g := kept.Grants[i]; g != nil {
			h.resume(call, k.Until, g)
			continue
		}
		worker := kept.Worker
		call.TTL, call.Fetch = time.Until(k.Until), func(e *results.Entry) { h.work.Go(func() { h.fetch(worker, e) }) }
		h.results.Add(call)
	}
	h.horizon.add(kept.Since)
}

// fetch reads an ended call from its worker, which needs no slot.
func (h *Host) fetch(worker driver.Worker, e *results.Entry) {
	ctx, cancel := context.WithTimeout(context.Background(), h.cfg.StreamTimeout)
	defer cancel()
	run, err := worker.Start(ctx, driver.Invocation{ID: e.ID, Tool: e.Tool, Stream: e.Stream, Resume: true})
	if err != nil {
		e.End(nil, hasBegun(err))
		return
	}
	defer run.Cancel(context.Canceled)
	h.record(ctx, e, resumedRun{run}.Recv)
}

// resume goes on with a running call, in the slot g.
func (h *Host) resume(call results.Call, deadline time.Time, g *pool.Grant) {
	if h.gate.enter(true) != nil {
		g.Release() // the host ends
		return
	}
	r := driver.Request{CallID: call.ID, Tool: call.Tool, Session: call.Session, Stream: call.Stream, Resumable: true}
	ctx, c, cancel := h.newDetached(context.Background(), r, deadline.Add(toolTimeoutMargin)) // the worker's error comes first
	c.target = target{pool: g.Pool(), tool: toolNamed(g.Worker(), call.Tool)}
	if call.Cancel = cancel; call.Named {
		call.TTL = h.cfg.ResultTTL
	}
	e, added := h.results.Add(call)
	if !added { // an idempotent call that runs twice
		e, _ = results.NewTable(0).Add(call)
		e.Forget()
	}
	a := &attempt{call: c, grant: g, atHome: true, resumable: c.enterResumable(), onRelease: h.resumed.add(call.Session)}
	h.work.Go(func() { a.runResumed(ctx, e) })
}

func toolNamed(w driver.Worker, name string) *driver.Tool {
	for _, t := range w.Description().Tools {
		if t.Name == name {
			return &t
		}
	}
	return &driver.Tool{Name: name}
}

func (a *attempt) runResumed(ctx context.Context, e *results.Entry) {
	c, h := a.call, a.call.host
	c.countArrival()
	a.countStart()
	c.attempt.Store(a)
	if err := a.startResumed(context.WithoutCancel(ctx)); err != nil {
		h.killFor(a.grant.Member(), "a call of the last host can't go on there") //nolint:contextcheck // a kill has none
		a.release()
		c.end(err)
		e.End(nil, c.locate(hasBegun(err)))
		return
	}
	h.work.Go(func() { a.watch(ctx) })
	defer time.AfterFunc(claimWait, func() {
		if !e.Named && !e.Claimed() {
			c.cancel()
		}
	}).Stop()
	defer c.Close()
	h.record(ctx, e, c.Recv)
}

// startResumed gives the call to this host's lane, under its session's present epoch.
func (a *attempt) startResumed(ctx context.Context) error {
	c, g := a.call, a.grant
	g.Pool().AwaitStart(ctx, g.Member())
	inv := driver.Invocation{ID: c.id, Tool: c.req.Tool, Session: c.req.Session, Stream: c.req.Stream, Resume: true}
	if inv.Session != "" {
		s := c.host.awaitSession(ctx, inv.Session, func() bool { return false })
		if s == nil || s.AddHook(g) != nil {
			return driver.SessionMoved(inv.Session)
		}
		end, record := a.onRelease, s.State().Record
		a.onRelease = func() { s.RemoveHook(g); end() }
		inv.Epoch, inv.Local = record.Epoch, record.Local()
		g.BindSession(inv.Epoch, inv.Local)
	}
	g.MayOutliveHost()
	run, err := g.Worker().Start(ctx, inv)
	for end := time.Now().Add(rejoinWait); errdefs.ReasonOf(err) == errdefs.Fenced && time.Now().Before(end) && pool.Sleep(ctx, resumePoll); {
		run, err = g.Worker().Start(ctx, inv) // the shim learns of the lease a moment after the registry
	}
	a.run = resumedRun{run}
	return err
}

// resumedRun is the run of a call that has begun, even if this host's frame never reaches the worker.
type resumedRun struct{ driver.Running }

// Recv implements driver.Running.
func (r resumedRun) Recv(ctx context.Context) (driver.Message, error) {
	m, err := r.Running.Recv(ctx)
	if neverReached(err) {
		err = hasBegun(err)
	}
	return m, err
}

func hasBegun(err error) error {
	e := *errdefs.Of(err)
	e.MayHaveRun = true
	return &e
}
