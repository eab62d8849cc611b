package host

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// forwardTarget is the node that a call is forwarded to.
type forwardTarget struct {
	node  string // empty: this node, as if another one had forwarded the call
	epoch uint64 // the session's; zero: none
	pool  string
}

// forward sends a call to another node, and returns once that node has started it.
func (r *routes) forward(o opening, c *Call, to forwardTarget) error {
	h := r.host
	if err := h.life.Enter(o.admission); err != nil {
		return err
	}
	if c.target.tool == nil {
		c.target.tool = r.host.catalog.Describe(c.req.Tool, to.pool)
	}
	ctx, cancel := context.WithCancelCause(o.whole)
	o.whole = ctx
	watchdog := r.watchOwner(ctx, cancel, c.req.Session, to.node)
	outlasts := (c.isCarriedLeg || jobs.IsRunID(c.id)) && to.node != ""
	endWait := func() (isStillInside bool) { return true }
	if outlasts {
		endWait = h.handover.waitOnOtherNode()
	}
	a, err := r.startOnNode(o, cancel, c, to)
	isInside := endWait()
	if err != nil {
		watchdog.stop()
		cancel(nil)
		if isInside {
			h.handover.leaveResumable(outlasts)
			h.life.Exit()
		}
		return err
	}
	watchdog.noteStart()
	r.forwardedCalls.Add(1)
	a.outlasts, a.resumable = outlasts, outlasts
	if !isInside {
		watchdog.stop()
		a.released.Do(func() {}) // It holds nothing, and its run ends with ctx.
		c.attempt.Store(a)
		return nil
	}
	c.attempt.Store(a)
	h.life.Go(func() {
		defer watchdog.stop()
		a.watch(ctx)
	})
	return nil
}

// startOnNode has a node start the call, and cancels the call when o.wait ends first.
func (r *routes) startOnNode(o opening, cancel context.CancelCauseFunc, c *Call, to forwardTarget) (*attempt, error) {
	f := driver.Forwarded{Request: c.req.Joined(), ID: c.id, From: r.host.cfg.Node, Epoch: to.epoch, Ancestors: Ancestors(o.whole), Callers: Callers(o.whole)}
	f.Pool = to.pool
	stop := context.AfterFunc(o.wait, func() { cancel(context.Cause(o.wait)) })
	run, place, err := r.start(o.whole, to.node, f)
	if !stop() && err == nil {
		e := errdefs.Ended(o.wait, "while node "+to.node+" started the call")
		e.MayHaveRun = true
		run.Cancel(e)
		err = e
	}
	if err != nil {
		return nil, forwardError(o, to.node, err)
	}
	place.Node = cmp.Or(to.node, place.Node)
	return &attempt{call: c, run: run, place: &place, atHome: place.Home || c.req.Session == ""}, nil
}

// start starts the call on a node, which may be this one.
func (r *routes) start(ctx context.Context, node string, f driver.Forwarded) (driver.Running, driver.Place, error) {
	if node == "" {
		return r.host.runForwardedLocally(ctx, f)
	}
	return r.peers.Open(ctx, node, f)
}

// forwardError is the error of a call that a node didn't start. It says whether the call
// may have run there.
func forwardError(o opening, node string, err error) error {
	if o.whole.Err() != nil && errdefs.FromContext(err) {
		why := o.whole
		if o.wait.Err() != nil {
			why = o.wait
		}
		e := errdefs.Ended(why, "while the call was handed to node "+node)
		e.MayHaveRun = errdefs.MayHaveRun(err)
		err = e
	}
	return errdefs.Locate(err, errdefs.Where{Node: node})
}

// sendJob gives a waiting job to the node that owns its session now. A session that has ended is opened here.
func (r *routes) sendJob(ctx context.Context, job driver.Request) error {
	owner, epoch, err := r.owners.Find(ctx, job.Session)
	if err != nil && !sessions.MayOpen(&job, err) {
		return err
	}
	node := owner.Node
	if self, _ := r.owners.Self(); node == self.Node {
		node = ""
		if err := r.owners.OfSession(ctx, job.Session, owner).Refuse(job.Session, owner); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := r.watchOwner(ctx, cancel, job.Session, node)
	defer watchdog.stop()
	run, _, err := r.start(ctx, node, driver.Forwarded{Request: job, ID: job.CallID, From: r.host.cfg.Node, Epoch: epoch})
	if err != nil {
		return forwardError(firstOpening(ctx), node, err)
	}
	run.Cancel(context.Canceled) // The answer is only the job's state.
	return nil
}
