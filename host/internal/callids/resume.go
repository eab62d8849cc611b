package callids

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/results"
	"github.com/snakepit-go/snakepit/host/session"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// claimWait is how long a call of an earlier host runs before it's cancelled, unless it's named
	// or its caller has asked for it.
	claimWait = 10 * time.Second
	// resumedTTL is how long the end of such a call is kept.
	resumedTTL = time.Minute
	// thawWait bounds the wait for the shim to learn of a lease that the registry has granted.
	thawWait = 3 * time.Second
	// thawRetry is the pause between two tries during thawWait. The shim opens a worker to calls by a
	// flag in shared memory, and sends no message.
	thawRetry = 5 * time.Millisecond
)

// Resume takes over the calls that a reattached worker has kept. It's pool.Env.Resume.
func (t *Table) Resume(kept pool.Kept) {
	for i, k := range kept.Calls {
		call := results.Call{ID: k.ID, Tool: k.Tool, Session: k.Session, Stream: k.Stream, Named: k.Named, FirstChunk: k.FirstChunk}
		if g := kept.Grants[i]; g != nil {
			t.resumeRunning(call, k.Until, g)
		} else {
			t.addEnded(call, k.Until, kept.Worker)
		}
	}
	t.horizon.addWorker(kept.Since)
	t.callsListed.Fire()
}

// addEnded adds a call whose end its worker keeps until expiry. It's fetched for its first reader.
func (t *Table) addEnded(call results.Call, expiry time.Time, worker driver.Worker) {
	call.TTL = time.Until(expiry)
	call.Fetch = func(e *results.Entry) {
		t.engine.Go(func() { t.fetch(worker, e) })
	}
	t.results.Add(call)
}

// fetch reads an ended call from its worker, which needs no slot.
func (t *Table) fetch(worker driver.Worker, e *results.Entry) {
	ctx, cancel := context.WithTimeout(context.Background(), t.cfg.FetchTimeout)
	defer cancel()
	run, err := worker.Start(ctx, driver.Invocation{ID: e.ID, Tool: e.Tool, Stream: e.Stream, Resume: true})
	if err != nil {
		e.End(nil, t.explainLostResult(outcome.HasBegun(err)))
		return
	}
	defer run.Cancel(context.Canceled)
	t.record(ctx, e, begunRun{run}.Recv)
}

// explainLostResult turns the refusal of a worker that was stopped into the error of the call whose
// result it had. draining would tell the caller to try again. That is only right while the host leaves
// its workers, since the next host can then ask the same worker.
func (t *Table) explainLostResult(err error) error {
	if errdefs.ReasonOf(err) != errdefs.Draining || t.engine.Leaving() {
		return err
	}
	e := errdefs.New(errdefs.OutcomeUnknown, "the call has run, and the worker that kept its result was replaced before anyone asked for it")
	e.MayHaveRun = true
	return e
}

// resumeRunning goes on with a call that still runs, in the slot g.
func (t *Table) resumeRunning(call results.Call, deadline time.Time, g *pool.Grant) {
	r := driver.Request{CallID: call.ID, Tool: call.Tool, Session: call.Session, Stream: call.Stream, Resumable: true}
	ctx, detached := detach(context.Background(), r, deadline.Add(t.cfg.DeadlineMargin))
	resumed := &resumedCall{table: t, request: r, grant: g, uncount: t.running.add(call.Session)}
	begin, err := t.engine.Resume(Resumed{Detached: detached, Grant: g, Reopen: resumed.reopen, Released: resumed.released})
	if err != nil { // the host is ending
		detached.Cancel()
		g.Release()
		resumed.released()
		return
	}
	call.Cancel = detached.lastCallerLeft
	e := t.addRunning(call)
	t.engine.Go(func() {
		run, err := begin(ctx)
		if err != nil {
			e.End(nil, err)
			return
		}
		unclaimed := time.AfterFunc(claimWait, func() {
			if !e.Named && !e.Claimed() {
				detached.Cancel()
			}
		})
		defer unclaimed.Stop()
		defer run.Close()
		t.record(ctx, e, run.Recv)
	})
}

// addRunning returns the entry of a resumed call. If two workers run an idempotent call with the same
// id, the second run gets an entry that no caller finds.
func (t *Table) addRunning(call results.Call) *results.Entry {
	call.TTL = resumedTTL
	if call.Named {
		call.TTL = t.cfg.ResultTTL
	}
	e, added := t.results.Add(call)
	if !added {
		e, _ = results.NewTable(0).Add(call)
		e.Forget()
	}
	return e
}

// resumedCall is a running call of an earlier host, with what it holds of its session.
type resumedCall struct {
	table   *Table
	request driver.Request
	grant   *pool.Grant
	uncount func()         // takes the call out of Table.running
	session *session.Entry // set by reopen; nil: the call has none, or this node didn't get it
}

// reopen gives the call to this host's lane, under its session's present epoch.
func (c *resumedCall) reopen(ctx context.Context) (driver.Running, error) {
	r, g := c.request, c.grant
	g.Pool().AwaitStart(ctx, g.Member())
	inv := driver.Invocation{ID: r.CallID, Tool: r.Tool, Session: r.Session, Stream: r.Stream, Resume: true}
	if r.Session != "" {
		s := c.table.AwaitSession(ctx, r.Session, func() bool { return false })
		if s == nil || s.AddHook(g) != nil {
			return nil, driver.SessionMoved(r.Session)
		}
		c.session = s
		record := s.State().Record
		inv.Epoch, inv.Local = record.Epoch, record.Local()
		g.BindSession(inv.Epoch, inv.Local)
	}
	g.MayOutliveHost()
	run, err := startWhenThawed(ctx, g.Worker(), inv)
	if err != nil {
		return nil, err
	}
	return begunRun{run}, nil
}

func (c *resumedCall) released() {
	if c.session != nil {
		c.session.RemoveHook(c.grant)
	}
	c.uncount()
}

// startWhenThawed starts a call, and tries again while the worker is fenced: the shim learns of the
// node's lease a moment after the registry.
func startWhenThawed(ctx context.Context, w driver.Worker, inv driver.Invocation) (driver.Running, error) {
	for end := time.Now().Add(thawWait); ; {
		run, err := w.Start(ctx, inv)
		if errdefs.ReasonOf(err) != errdefs.Fenced || !time.Now().Before(end) {
			return run, err
		}
		if !pool.Sleep(ctx, thawRetry) {
			return nil, err
		}
	}
}

// begunRun is the run of a call that has begun, even if this host's frame never reaches the worker.
type begunRun struct{ driver.Running }

// Recv implements driver.Running.
func (r begunRun) Recv(ctx context.Context) (driver.Message, error) {
	m, err := r.Running.Recv(ctx)
	if outcome.NeverReached(err) {
		err = outcome.HasBegun(err)
	}
	return m, err
}
