package host

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
)

// Handover passes a host's workers, calls and sessions to the next process on this machine, and takes over those of the last.
type Handover struct {
	host *Host

	resumables callids.Resumables // the calls under way that can be left to the next host
	leaving    sync.Once          // of closeForNextHost
	detaching  detachCounts
	takenOver  sync.Map // the ids of an earlier host's calls, while they wait for host tools
}

// Handover returns the host's part in upgrades and restarts.
func (h *Host) Handover() *Handover { return &h.handover }

// Leave tells Run not to stop the workers that can go on without the host.
// Calls under way may finish for LeaveWait, and the next host finds the workers with what
// they hold in memory. It's called before Run's context ends.
func (o *Handover) Leave() { o.host.life.Leave(o.host.cfg.LeaveWait) }

// CheckSaves fails with conflict if a session's save hook fails on a worker that an upgrade of some pools would end. It
// blocks for about LeaveWait at most.
func (o *Handover) CheckSaves(ctx context.Context, pools []string) error {
	return o.host.sessions.CheckSaves(ctx, pools, o.host.cfg.LeaveWait)
}

// Stay takes Leave back: the workers that Run hasn't left yet are stopped at its end.
func (o *Handover) Stay() { o.host.life.Stay() }

// KeptResults returns the results of named calls, which the assembly passes to the next process, to
// another node or to the disk.
func (o *Handover) KeptResults() *keptresults.Store { return o.host.callIDs.Kept() }

// Departed returns the sessions that have left their homes, with what these have saved, once Run has returned.
func (o *Handover) Departed() []byte { return o.host.sessions.ExportDeparted() }

// TakeDeparted takes the last host's Departed. It's called before Run.
func (o *Handover) TakeDeparted(data []byte) { o.host.sessions.TakeDeparted(data) }

// LastCalls returns the time of each session's last call, once Run has returned. It returns nil
// without sessions. Errors are those of the registry.
func (o *Handover) LastCalls(ctx context.Context) ([]byte, error) {
	return o.host.sessions.ExportLastCalls(ctx)
}

// TakeLastCalls takes the last host's LastCalls, before Run. No other host may have had the sessions since. When a
// new session lacks room, those expire that have had no call for their time to live, under both hosts together.
func (o *Handover) TakeLastCalls(ctx context.Context, lastCalls []byte) error {
	return o.host.sessions.ImportLastCalls(ctx, lastCalls)
}

// PassedJobs returns the jobs that LeaveCallsNow has taken out of the queues, once Run has returned.
func (o *Handover) PassedJobs() []byte {
	return o.host.callIDs.PassedJobs().Encode()
}

// Succeed says that the last host still has HTTP callers, and takes its PassedJobs. It's called before
// Run, when KeptResults has the last host's results. start queues the jobs, and is called once while the host runs.
func (o *Handover) Succeed(passedJobs []byte) (start func(context.Context)) {
	passed, err := callids.DecodePassed(passedJobs)
	if err != nil {
		o.host.log.Warn("the jobs that waited under the last process are lost", "error", err)
	}
	queue := o.host.callIDs.Succeed(passed, func(ctx context.Context, d callids.Detached) (callids.Run, error) {
		c := o.host.newDetached(d)
		return c.opened(c.openRun(acceptedOpening(ctx)))
	})
	var ids []string
	for _, job := range passed.Jobs {
		ids = append(ids, job.Request.CallID)
	}
	return func(ctx context.Context) {
		if o.host.life.Enter(lifetime.WhileDraining) == nil {
			defer o.host.life.Exit()
			o.noteTakenOver(ids...) //nolint:contextcheck // the wait outlasts the queueing
			queue(ctx)
		}
	}
}
