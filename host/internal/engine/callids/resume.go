package callids

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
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

// leftCall is a call that an earlier host has left with a worker.
type leftCall struct {
	results.Call

	until  time.Time // its deadline if it runs, else when its result expires
	worker driver.Worker
	doubt  Doubt // nil: its result needs no proof
	// collected is its end, if that has been read from the worker and waits for the doubt.
	collected *keptresults.Result
}

// Resume takes over the calls that a reattached worker has kept. It's pool.Env.Resume.
func (t *Table) Resume(kept pool.Kept) {
	ctx, cancel := context.WithTimeout(context.Background(), collectWait)
	defer cancel()
	var collecting errgroup.Group
	collecting.SetLimit(maxFetches)
	for i, k := range kept.Calls {
		call := results.Call{ID: k.ID, Tool: k.Tool, Session: k.Session, Stream: k.Stream, Named: k.Named, FirstChunk: k.FirstChunk, Digest: k.Digest, Run: k.Run}
		call.IsDeclared, call.IsWhole = k.IsDeclared, k.IsWhole
		left := leftCall{Call: call, until: k.Until, worker: kept.Worker}
		if kept.SandboxErr != nil && !k.Running {
			left.doubt = verdict{kept.SandboxErr}
		} else if k.Stay != 0 {
			left.doubt = t.engine.Doubt(kept, k)
		}
		switch g := kept.Grants[i]; {
		case g != nil:
			t.resumeRunning(left, g)
		case k.Named:
			collecting.Go(func() error {
				t.collect(ctx, left)
				return nil
			})
		default:
			t.addEnded(left)
		}
	}
	_ = collecting.Wait() // none fails
	t.horizon.addWorker(kept)
	t.callsListed.Fire()
}

// resumeRunning goes on with a call that still runs, in the slot g.
func (t *Table) resumeRunning(left leftCall, g *pool.Grant) {
	call := left.Call
	r := driver.Request{CallID: call.ID, Tool: call.Tool, Session: call.Session, Stream: call.Stream, Named: call.Named, Resumable: true}
	ctx, detached := detach(context.Background(), r, left.until.Add(t.cfg.DeadlineMargin))
	resumed := &resumedCall{table: t, request: r, grant: g, uncount: t.running.Add(call.Session), cancel: detached.Cancel}
	resumed.endJoining = sync.OnceFunc(t.joining.Add(call.Session))
	resumed.join(t.sessions.Find(call.Session))
	taken := Resumed{Detached: detached, Grant: g, Reopen: resumed.reopen, Released: resumed.released}
	if !call.Named && t.claimWaitOf(call.ID) == 0 { // The crash, not its caller, has given up on it.
		taken.SparedUntil = time.Now().Add(claimWait)
	}
	begin, err := t.engine.Resume(taken)
	if err != nil { // the host is ending
		detached.Cancel()
		g.Release()
		resumed.released()
		return
	}
	uncount := t.countInherited(call.ID)
	earlier := t.inherit(&call)
	e, end := t.addRunning(call, detached, g.Worker())
	t.engine.Go(func() {
		defer uncount()
		for _, chunk := range earlier {
			_ = e.Put(ctx, driver.Message{Payload: chunk}) // fails only with ctx, which ends the call too
		}
		run, err := begin(ctx)
		if err != nil {
			end(nil, err)
			return
		}
		unclaimed := time.AfterFunc(t.claimWaitOf(call.ID), func() {
			if !e.Named && !e.Claimed() {
				detached.Cancel()
			}
		})
		defer unclaimed.Stop()
		defer run.Close()
		result, err := t.recordRun(ctx, e, run)
		end(t.unlessDoubted(ctx, left, result, err))
	})
}

// claimWaitOf is zero for a call whose HTTP connection has ended with a crash of the last host.
// Such a call is cancelled at once. If its tool doesn't stop, its worker is killed only after claimWait.
func (t *Table) claimWaitOf(id string) time.Duration {
	if carry.HasMade(id) && !t.hasCarriers && t.cfg.Nodes == nil {
		return 0
	}
	return claimWait
}

// addRunning returns the entry of a resumed call, and the function that ends it. If two workers run an
// idempotent call with the same id, the second run gets an entry that no caller finds.
func (t *Table) addRunning(call results.Call, d Detached, w driver.Worker) (_ *results.Entry, end func([]byte, error)) {
	run := &namedRun{Detached: d, table: t, key: replicated.ClaimKeyOf(call.ID), hasBegun: true}
	run.idempotent = slices.ContainsFunc(w.Description().Tools, func(tool driver.Tool) bool { return tool.Name == call.Tool && tool.Idempotent })
	if call.IsJob {
		run.answer.Store(accepted)
	}
	if call.Named && run.add(call) {
		run.lostCallers.Add(1) // with the last host
		return run.entry, run.end
	}
	call.TTL, call.Cancel = resumedTTL, run.lastCallerLeft
	e, added := t.results.Add(call)
	if !added {
		e, _ = results.NewTable(0).Add(call)
		e.Forget()
	}
	return e, e.End
}

// resumedCall is a running call of an earlier host, with what it holds of its session.
type resumedCall struct {
	table      *Table
	request    driver.Request
	grant      *pool.Grant
	uncount    func()          // takes the call out of Table.running
	session    *sessions.Entry // set by reopen; nil: the call has none, or this node didn't get it
	cancel     context.CancelFunc
	joined     *sessions.Entry // the session whose turn the call holds; nil: none
	leaveTurn  func()
	endJoining func() // takes the call out of Table.joining
}

// join makes the call a holder of its session's turn, so that no hook, move or close comes before its end.
func (c *resumedCall) join(s *sessions.Entry) {
	if s == nil || s == c.joined {
		return
	}
	turn := s.JoinTurn()
	if turn == nil {
		return
	}
	if c.joined != nil {
		c.leaveTurn()
	}
	c.endJoining()
	left := make(chan struct{})
	c.joined, c.leaveTurn = s, func() {
		close(left)
		turn.Pass()
	}
	c.table.engine.Go(func() {
		select {
		case <-turn.Terminated():
			c.cancel()
		case <-left:
		}
	})
}

// reopen gives the call to this host's lane, under its session's present epoch.
func (c *resumedCall) reopen(ctx context.Context) (driver.Run, error) {
	r, g := c.request, c.grant
	g.Pool().AwaitStart(ctx, g.Member())
	inv := driver.Invocation{ID: r.CallID, Tool: r.Tool, Session: r.Session, Stream: r.Stream, Resume: true}
	if r.Session != "" {
		s := c.table.AwaitSession(ctx, r.Session, func() bool { return c.table.engine.RunsElsewhere(ctx, r.Session) })
		if s == nil || s.AddHook(g) != nil {
			return nil, driver.SessionMoved(r.Session)
		}
		c.session = s
		c.join(s)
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
	c.endJoining()
	if c.joined != nil {
		c.leaveTurn()
	}
}

// startWhenThawed starts a call, and tries again while the worker is fenced: the shim learns of the
// node's lease a moment after the registry.
func startWhenThawed(ctx context.Context, w driver.Worker, inv driver.Invocation) (driver.Run, error) {
	for end := time.Now().Add(thawWait); ; {
		run, err := w.Start(ctx, inv)
		if errdefs.ReasonOf(err) != errdefs.Fenced || !time.Now().Before(end) {
			return run, err
		}
		if !sleep.For(ctx, thawRetry) {
			return nil, err
		}
	}
}

// begunRun is the run of a call that has begun, even if this host's frame never reaches the worker.
type begunRun struct{ driver.Run }

// End implements driver.Run.
func (r begunRun) End() error { return asBegun(r.Run.End()) }

// Recv implements driver.Running.
func (r begunRun) Recv(ctx context.Context) (driver.Message, error) { return recvBegun(ctx, r.Run) }

func recvBegun(ctx context.Context, run driver.Running) (driver.Message, error) {
	m, err := run.Recv(ctx)
	return m, asBegun(err)
}

func asBegun(err error) error {
	if calls.NeverReached(err) {
		return calls.HasBegun(err)
	}
	return err
}
