package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// jobLookups returns what stored jobs need of the host beside its exported methods.
func (h *Host) jobLookups() jobs.Lookups {
	return jobs.Lookups{
		Target: h.findTarget, Session: h.cfg.Registry.Session, Shares: h.jobShares,
		OwnTools: func() []driver.OfferedTool { return h.ownTools("") }, OthersTools: h.othersTools,
		KnowsCall: h.callIDs.Knows, MarkDelivered: h.callIDs.MarkDelivered, Reserve: h.callIDs.Reserve, Record: h.cfg.Record,
	}
}

func (h *Host) jobShares() map[string]jobs.Share {
	shares := map[string]jobs.Share{}
	for _, p := range h.pools.Serving() {
		if p.EverReady() {
			shares[p.Name()] = jobs.Share{Slots: p.JobSlots(), Calls: p.Calls().Totals().Received}
		}
	}
	return shares
}

// askStoredJobs answers a call of jobwire.Tool. That needs no worker, so it's also answered while the host drains. No upgrade
// carries it to the next process, because only ctx has its caller's rights.
func (h *Host) askStoredJobs(ctx context.Context, req driver.Request) (*Call, error) {
	if req.Input {
		return nil, errNoInput()
	}
	ctx, c := h.newCall(ctx, req)
	defer c.cancel()
	answer, err := h.stored.Serve(ctx, req.Joined())
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{Node: h.cfg.Node})
	}
	c.target.tool = &driver.Tool{Name: req.Tool}
	c.ended.Store(true) // It counts as no call.
	c.attempt.Store(&attempt{call: c, run: givenAnswer(answer), atHome: true})
	return c, nil
}

// openOrReadJob is open for a request that reads by an id. For an id that no call has, it reads the stored job with that id.
func (c *Call) openOrReadJob(ctx context.Context) error {
	var noCall error
	if !jobwire.AsksOnlyForJob(c.req.Payload) {
		noCall = c.open(ctx)
		if errdefs.ReasonOf(noCall) != errdefs.CallNotFound {
			return noCall
		}
	}
	read, err := c.host.stored.Find(ctx, c.req)
	switch {
	case noCall != nil && errdefs.ReasonOf(err) == errdefs.CallNotFound:
		return noCall
	case err != nil:
		return err
	}
	return c.readJob(ctx, read)
}

// readJob waits like any reader of an id, so an upgrade leaves the reader to the next host. A stop doesn't wait for it.
func (c *Call) readJob(ctx context.Context, read jobs.Reader) error {
	if err := c.host.life.Enter(lifetime.WhileDraining); err != nil {
		return err
	}
	reading, stop := context.WithCancelCause(ctx)
	run := &jobReading{localRun: newLocalRun(stop), messages: make(chan driver.Message)}
	a := &attempt{call: c, run: run, place: &driver.Place{}, atHome: true, resumable: c.enterResumable()}
	c.target.tool, c.retryStart = &driver.Tool{Name: driver.Result}, nil
	c.attempt.Store(a)
	c.host.life.Go(func() {
		defer a.release()
		result, err := read(reading, func(m driver.Message) error { return run.pass(reading, m) })
		if cause := context.Cause(reading); err != nil && errdefs.ReasonOf(cause) == errdefs.Draining {
			err = cause
		}
		run.finish(result, err)
	})
	c.host.life.Go(func() { c.host.endAtStop(reading, stop) })
	return nil
}

func (h *Host) endAtStop(reading context.Context, stop context.CancelCauseFunc) {
	select {
	case <-reading.Done():
	case <-h.life.Draining():
		e := errdefs.New(errdefs.Draining, "the host stops, and the job stays stored")
		e.Hint = "ask the next host for the job's result"
		stop(e)
	}
}

// jobReading is a localRun that also gives progress and chunks.
type jobReading struct {
	*localRun

	messages chan driver.Message
}

// pass blocks until the caller has a message.
func (r *jobReading) pass(ctx context.Context, m driver.Message) error {
	select {
	case r.messages <- m:
		return nil
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the job was followed; it goes on")
	}
}

// Recv implements [driver.Running].
func (r *jobReading) Recv(ctx context.Context) (driver.Message, error) {
	select {
	case m := <-r.messages:
		return m, nil
	case <-r.cancelled:
	case <-r.done:
	case <-ctx.Done():
		return driver.Message{}, errdefs.Ended(ctx, "while the job was waited for; it goes on")
	}
	return r.localRun.Recv(ctx)
}

// givenAnswer is a run whose result is there. It's never done, because its attempt holds nothing to release.
type givenAnswer []byte

func (a givenAnswer) Recv(context.Context) (driver.Message, error) {
	return driver.Message{Payload: a, Last: true}, nil
}

func (givenAnswer) Send(context.Context, []byte) error { return errNoInput() }
func (givenAnswer) CloseSend() error                   { return nil }
func (givenAnswer) Cancel(error)                       {}
func (givenAnswer) Done() <-chan struct{}              { return nil }

// serveJobs answers a worker's call of jobwire.Tool.
func (t *poolTools) serveJobs(ctx context.Context, isConfined bool, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	if isConfined {
		return nil, errdefs.New(errdefs.PermissionDenied, "a worker with a sandbox may not submit jobs")
	}
	ctx, cancel := until(ctx, inv.Deadline)
	defer cancel()
	t.host.handover.detaching.asked.Add(1)
	defer t.host.handover.detaching.answered.Add(1)
	return t.host.stored.ServeWorker(ctx, t.pool.Name(), t.pool.CallerOf(from, inv.ID), inv)
}

// hasDueJob is sessions.Config.HasDueJob.
func (h *Host) hasDueJob(ctx context.Context, id driver.SessionID) bool {
	return h.stored.HasDueJob(ctx, id)
}

// mayHaveJob is sessions.Config.MayHaveJob.
func (h *Host) mayHaveJob(ctx context.Context, id driver.SessionID) bool {
	return h.stored.MayHaveJob(ctx, id)
}

// endJobs ends the stored jobs of a session, unless closing that has failed with err.
func (h *Host) endJobs(ctx context.Context, id driver.SessionID, err error) error {
	if err == nil {
		h.stored.EndSession(ctx, id)
	}
	return err
}
