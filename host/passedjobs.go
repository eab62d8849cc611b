package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/session"
)

// adoptPause lets an adopted job reach its queue before the next job does.
const adoptPause = time.Millisecond

// PassedJobs gives package embed the jobs that LeaveCallsNow has taken out of the queues, once Run has returned.
func (h *Host) PassedJobs() []byte {
	return h.callIDs.PassedJobs().Encode()
}

// Succeed says that the last host still has HTTP callers, and takes its PassedJobs. It's called before
// Run, when KeptResults has the last host's results. start queues the jobs, and is called once while the host runs.
func (h *Host) Succeed(passedJobs []byte) (start func(context.Context)) {
	h.callIDs.ExpectCarriers()
	passed, err := callids.DecodePassed(passedJobs)
	if err != nil {
		h.log.Warn("the jobs that waited under the last process are lost", "error", err)
	}
	for _, key := range passed.Delivered {
		h.KeptResults().MarkDelivered(key)
	}
	jobs := passed.Jobs
	var runs []func()
	for _, job := range jobs {
		runs = append(runs, h.callIDs.AdoptJob(job, h.startAdoptedJob))
	}
	return func(ctx context.Context) {
		if h.gate.enter(alsoWhileDraining) != nil {
			return
		}
		defer h.gate.leave()
		for i, run := range runs {
			_ = h.awaitOwnSession(ctx, jobs[i].Request) // A job whose session has moved follows it.
			h.work.Go(run)
			h.sleep(ctx, adoptPause)
		}
	}
}

func (h *Host) startAdoptedJob(ctx context.Context, d callids.Detached) (callids.Run, error) {
	run := h.newDetached(d)
	return run.opened(h.openRun(opening{wait: ctx, whole: ctx, admission: alsoWhileDraining}, run))
}

// sendJob gives a waiting job to the node that owns its session now. A session that has ended is opened here.
func (h *Host) sendJob(ctx context.Context, r driver.Request) error {
	owner, epoch, err := h.routes.owners.Find(ctx, r.Session)
	if err != nil && !session.MayOpen(&r, err) {
		return err
	}
	node := owner.Node
	if self, _ := h.routes.owners.Self(); node == self.Node {
		node = ""
		if err := h.routes.owners.OfSession(ctx, r.Session, owner).Refuse(r.Session, owner); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := h.routes.watchOwner(ctx, cancel, r.Session, node)
	defer watchdog.stop()
	run, _, err := h.routes.start(ctx, node, driver.Forwarded{Request: r, ID: r.CallID, From: h.cfg.Node, Epoch: epoch})
	if err != nil {
		return forwardError(firstOpening(ctx), node, err)
	}
	run.Cancel(context.Canceled) // The answer is only the job's state.
	return nil
}
