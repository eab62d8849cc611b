package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
)

// newCallIDs makes the host's table of call ids.
func (h *Host) newCallIDs() *callids.Table {
	cfg := callids.Config{
		Node: h.cfg.Node, ResultTTL: h.cfg.ResultTTL, ResultMemory: h.cfg.ResultMemory, ResumeWait: h.cfg.ResumeWait,
		FetchTimeout: h.cfg.StreamTimeout, DeadlineMargin: toolTimeoutMargin, AdoptWait: adoptWait,
	}
	engine := callids.Engine{
		Go: h.work.Go, Stopping: h.stopping, UntilStopping: h.untilStopping,
		Leaving: h.leaving.Load, HasPoolTool: h.hasPoolTool, Resume: h.takeResumed,
	}
	return callids.New(cfg, engine, h.sessions)
}

func (h *Host) hasPoolTool(ctx context.Context, r driver.Request) bool {
	t, err := h.resolve(ctx, r)
	return err == nil && t.pool != nil
}

// openByID is openHere for a call whose caller has given it an id.
func (h *Host) openByID(o opening, c *Call) error {
	if c.req.Tool != driver.Result {
		h.callIDs.Note(c.id)
		if !c.req.Named {
			return h.openRun(o, c)
		}
	}
	if err := h.gate.enter(o.admission); err != nil {
		return err
	}
	resumable := c.enterResumable()
	reading, err := h.readByID(o, c)
	if err != nil {
		h.leaveResumable(resumable)
		h.gate.leave()
		return err
	}
	a := &attempt{call: c, run: reading.Reader, place: &reading.Place, atHome: reading.Place.Home, resumable: resumable}
	c.req.Tool = reading.Tool
	c.target.tool = &driver.Tool{Name: reading.Tool}
	c.retryStart = nil
	c.attempt.Store(a)
	h.work.Go(func() {
		ctx, cancel := reading.Context(o.whole)
		defer cancel()
		a.watch(ctx)
	})
	return nil
}

// readByID joins the call with c's id, or runs it first.
func (h *Host) readByID(o opening, c *Call) (callids.Reading, error) {
	if err := h.awaitOwnSession(o.wait, c.req); err != nil {
		return callids.Reading{}, err
	}
	start := func(ctx context.Context, d callids.Detached) (callids.Run, error) {
		run := h.newDetached(d)
		run.hasDefaultDeadline = c.hasDefaultDeadline
		return run.opened(h.openRun(opening{wait: o.wait, whole: ctx, admission: alsoWhileDraining}, run))
	}
	return h.callIDs.Open(o.wait, callids.Caller{Request: c.req, Deadline: c.deadline, Start: start})
}

// awaitOwnSession waits until this node has the recorded session of a request, with the calls of its
// last home, because that worker may still be adopted, or its node may come back. It fails with
// session_moved if another node gets the session.
func (h *Host) awaitOwnSession(ctx context.Context, r driver.Request) error {
	if h.recorded(ctx, r.Session) == nil || h.hostTool(ctx, r) != nil { // a host tool runs on any node
		return nil
	}
	moved := func() bool { return h.routes.isElsewhere(ctx, r.Session) }
	h.callIDs.AwaitSession(ctx, r.Session, moved)
	if moved() { // the registry knows that before the table of sessions does
		return driver.SessionMoved(r.Session)
	}
	return nil
}

// newDetached makes a call that goes on without its caller, and stays on this node.
func (h *Host) newDetached(d callids.Detached) *Call {
	return &Call{host: h, id: d.Request.CallID, req: d.Request, arrived: h.clock(), deadline: d.Deadline, cancel: d.Cancel, isForwarded: true}
}
