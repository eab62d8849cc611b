package host

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// UseStoredJobs lets package embed answer for stored jobs. It's called before Run.
func (h *Host) UseStoredJobs(stored jobs.Stored) jobs.Lookups {
	h.stored = stored
	return jobs.Lookups{
		Target: h.findTarget, Session: h.cfg.Registry.Session, Shares: h.jobShares,
		OwnTools: func() []driver.OfferedTool { return h.ownTools("") }, OthersTools: h.othersTools,
		KnowsCall: h.callIDs.Knows, MarkDelivered: h.callIDs.MarkDelivered, Reserve: h.callIDs.Reserve, OnFailure: h.cfg.OnFailure,
	}
}

func (h *Host) othersTools() (tools []driver.OfferedTool) {
	for _, t := range h.catalog.All() {
		tools = append(tools, t.OfferedTool)
	}
	return tools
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

// admit asks the pool's breaker. A stored job is never its probe: a bad one would open it again.
func (c *Call) admit() (probe uint64, err error) {
	if jobs.IsRunID(c.id) {
		return 0, c.target.pool.RefusesCall(0)
	}
	return c.target.pool.AdmitCall()
}

// placeJob is placeInTurn within the jobs' share. A job gets here with its id claimed, and with its session's turn, so neither
// wait takes a slot.
func (c *Call) placeJob(ctx context.Context, turn *sessions.Turn, t *pool.Ticket) (*attempt, error) {
	free, err := c.host.stored.TakeSlot(ctx, c.target.pool.Name(), c.id, c.req.Session != "")
	if err != nil {
		c.count(errdefs.New(errdefs.Cancelled, "the job goes back to its queue")) // No caller has seen a failure.
		turn.Pass()
		return nil, err
	}
	t.MarkStored()
	a, err := c.placeInTurn(ctx, turn, t)
	if err != nil {
		free()
		return nil, err
	}
	a.onRelease = free
	return a, nil
}

// showChunks lets the attempt of a stored job be followed, if its worker can send the chunks and still make their list.
func showChunks(inv *driver.Invocation, worker driver.Description) {
	if slices.Contains(worker.Capabilities, driver.GathersStreams) {
		inv.Metadata = withEntry(inv.Metadata, driver.GatherKey, "")
		_, inv.Stream = inv.Metadata[driver.GatherKey]
	}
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

// openOrReadJob is open. For an id that no call has, it reads the stored job with that id.
func (h *Host) openOrReadJob(ctx context.Context, c *Call) error {
	if c.req.Tool != driver.Result || h.stored == nil || !c.op.MayMeanStoredJob() {
		return h.open(ctx, c)
	}
	var noCall error
	if !jobwire.AsksOnlyForJob(c.req.Payload) {
		noCall = h.open(ctx, c)
		if errdefs.ReasonOf(noCall) != errdefs.CallNotFound {
			return noCall
		}
	}
	read, err := h.stored.Find(ctx, c.req)
	switch {
	case noCall != nil && errdefs.ReasonOf(err) == errdefs.CallNotFound:
		return noCall
	case err != nil:
		return err
	}
	return h.readJob(ctx, c, read)
}

// readJob waits like any reader of an id, so an upgrade leaves the reader to the next host. A stop doesn't wait for it.
func (h *Host) readJob(ctx context.Context, c *Call, read jobs.Reader) error {
	if err := h.life.Enter(lifetime.WhileDraining); err != nil {
		return err
	}
	reading, stop := context.WithCancelCause(ctx)
	run := &jobReading{localRun: newLocalRun(stop), messages: make(chan driver.Message)}
	a := &attempt{call: c, run: run, place: &driver.Place{}, atHome: true, resumable: c.enterResumable()}
	c.target.tool, c.retryStart = &driver.Tool{Name: driver.Result}, nil
	c.attempt.Store(a)
	h.life.Go(func() {
		defer a.release()
		result, err := read(reading, func(m driver.Message) error { return run.pass(reading, m) })
		if cause := context.Cause(reading); err != nil && errdefs.ReasonOf(cause) == errdefs.Draining {
			err = cause
		}
		run.finish(result, err)
	})
	h.life.Go(func() { h.endAtStop(reading, stop) })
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
	t.host.detaching.asked.Add(1)
	defer t.host.detaching.answered.Add(1)
	return t.host.stored.ServeWorker(ctx, t.pool.Name(), t.pool.CallerOf(from, inv.ID), inv)
}

// hasDueJob is sessions.Config.HasDueJob.
func (h *Host) hasDueJob(ctx context.Context, id driver.SessionID) bool {
	return h.stored != nil && h.stored.HasDueJob(ctx, id)
}

// mayHaveJob is sessions.Config.MayHaveJob.
func (h *Host) mayHaveJob(ctx context.Context, id driver.SessionID) bool {
	return h.stored != nil && h.stored.MayHaveJob(ctx, id)
}

// countJobs counts the jobs of both kinds that need this node.
func (h *Host) countJobs() int {
	if h.stored == nil {
		return h.callIDs.Jobs()
	}
	return h.callIDs.Jobs() + h.stored.Running()
}

// endJobs ends the stored jobs of a session, unless closing that has failed with err.
func (h *Host) endJobs(ctx context.Context, id driver.SessionID, err error) error {
	if err == nil && h.stored != nil {
		h.stored.EndSession(ctx, id)
	}
	return err
}
