package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
)

// PassedJobs gives package embed the jobs that LeaveCallsNow has taken out of the queues, once Run has returned.
func (h *Host) PassedJobs() []byte {
	return h.callIDs.PassedJobs().Encode()
}

// Succeed says that the last host still has HTTP callers, and takes its PassedJobs. It's called before
// Run, when KeptResults has the last host's results. start queues the jobs, and is called once while the host runs.
func (h *Host) Succeed(passedJobs []byte) (start func(context.Context)) {
	passed, err := callids.DecodePassed(passedJobs)
	if err != nil {
		h.log.Warn("the jobs that waited under the last process are lost", "error", err)
	}
	queue := h.callIDs.Succeed(passed, func(ctx context.Context, d callids.Detached) (callids.Run, error) {
		c := h.newDetached(d)
		return c.opened(h.openRun(acceptedOpening(ctx), c))
	})
	var ids []string
	for _, job := range passed.Jobs {
		ids = append(ids, job.Request.CallID)
	}
	return func(ctx context.Context) {
		if h.life.Enter(lifetime.WhileDraining) == nil {
			defer h.life.Exit()
			h.noteTakenOver(ids...) //nolint:contextcheck // the wait outlasts the queueing
			queue(ctx)
		}
	}
}
