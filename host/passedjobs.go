package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
)

const (
	// adoptPause lets an adopted job without a session reach its pool's queue before the next job does.
	adoptPause = time.Millisecond
	// placeWait is how long adopted jobs wait for the one before them to reach its session's queue.
	placeWait = 2 * time.Second
)

// adoptedJob is a job of the last host.
type adoptedJob struct {
	request driver.Request
	run     func()          // blocks until the job has ended
	placed  <-chan struct{} // closed when later calls of its session can't overtake it
}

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
	var adopted []adoptedJob
	for _, job := range passed.Jobs {
		adopted = append(adopted, h.adoptJob(job))
	}
	return func(ctx context.Context) { h.queueInOrder(ctx, adopted) }
}

func (h *Host) adoptJob(job callids.QueuedJob) adoptedJob {
	placed := jobs.NewPlaced()
	run := h.callIDs.AdoptJob(job, func(ctx context.Context, d callids.Detached) (callids.Run, error) {
		defer placed.Note()
		ctx = jobs.WithPlaced(ctx, placed)
		c := h.newDetached(d)
		return c.opened(h.openRun(opening{wait: ctx, whole: ctx, admission: lifetime.WhileDraining}, c))
	})
	return adoptedJob{request: job.Request, placed: placed.Done, run: func() {
		defer placed.Note()
		run()
	}}
}

// queueInOrder starts the jobs. The HTTP port waits meanwhile, so after one job has been stuck for
// placeWait, the others follow each other after adoptPause.
func (h *Host) queueInOrder(ctx context.Context, adopted []adoptedJob) {
	if h.life.Enter(lifetime.WhileDraining) != nil {
		return
	}
	defer h.life.Exit()
	wasStuck := false
	for _, job := range adopted {
		_ = h.awaitOwnSession(ctx, job.request) // A job whose session has moved follows it.
		h.life.Go(job.run)
		if job.request.Session == "" || wasStuck {
			h.life.Sleep(ctx, adoptPause)
			continue
		}
		select {
		case <-job.placed:
		case <-ctx.Done():
		case <-time.After(placeWait):
			wasStuck = true
		}
	}
}

// sendJob gives a waiting job to the node that owns its session now. A session that has ended is opened here.
func (h *Host) sendJob(ctx context.Context, r driver.Request) error {
	owner, epoch, err := h.routes.owners.Find(ctx, r.Session)
	if err != nil && !sessions.MayOpen(&r, err) {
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
