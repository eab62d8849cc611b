package host

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/pool"
)

// ResumeWait is how long resumable calls wait for the next host; zero: they end with this host.
func (h *Host) ResumeWait() time.Duration { return h.cfg.ResumeWait }

// LeaveCalls ends a host that was told to Leave, if all its calls can go on under the next host, and
// reports whether it did. Their callers get host_unreachable. It doesn't block, and only one
// goroutine calls it.
func (h *Host) LeaveCalls() bool {
	if !h.leaving.Load() || pool.IsDone(h.callsLeft) {
		return false
	}
	if calls, can := h.CanLeaveCalls(); calls == 0 || !can || h.callIDs.QueuedJobBytes() > 0 {
		return false
	}
	if !pool.IsDone(h.emptied) && len(h.endingWorkers()) > 0 { // Callers wouldn't wait long enough once their calls are left.
		h.background(func() { h.emptyEndingWorkers(context.Background()) })
		return false
	}
	h.closeForNextHost()
	return true
}

// CanLeaveCalls counts the calls that are under way, and reports whether all can go on under the next host.
func (h *Host) CanLeaveCalls() (calls int64, can bool) {
	calls = h.gate.inside.Load()
	if calls != h.resumables.Count() || h.callIDs.QueuedJobBytes() > callids.MaxJobBytes {
		return calls, false
	}
	return calls, !slices.ContainsFunc(h.pools.All(), h.holdsCalls)
}

// FinishCallsOf names the pools whose workers the next host will replace. Their calls can't go on under that host,
// and the memory of a busy worker's sessions would be lost with it.
func (h *Host) FinishCallsOf(pools []string) { h.outdated.Store(&pools) }

// holdsCalls reports whether a pool has a call that can't go on under the next host.
func (h *Host) holdsCalls(p *pool.Pool) bool {
	if h.isOutdated(p.Name()) {
		return p.Status().Busy > 0
	}
	return !p.CanLeaveCalls()
}

func (h *Host) isOutdated(pool string) bool {
	outdated := h.outdated.Load()
	return outdated != nil && slices.Contains(*outdated, pool)
}

// LeaveCallsNow is LeaveCalls without its condition. A call that can't go on ends as it would in a crash.
// Queued jobs go to [Host.PassedJobs]. It blocks while the workers that end with this host save their sessions.
func (h *Host) LeaveCallsNow() {
	h.callIDs.PassJobsOn()
	h.emptyEndingWorkers(context.Background())
	h.closeForNextHost()
}

func (h *Host) closeForNextHost() {
	if pool.IsDone(h.callsLeft) {
		return
	}
	h.resumables.Leave()
	h.gate.shut(gateClosed)
	for _, p := range h.pools.All() {
		p.LeaveCalls()
	}
	close(h.callsLeft)
}

// keep says why a run outlives this host.
func (c *Call) keep(g *pool.Grant) driver.Keep {
	switch {
	case !c.req.Resumable || !driver.Keeps(g.Worker()):
		return 0
	case c.req.Named:
		return driver.KeepNamed
	}
	return driver.KeepResumable
}

// enterResumable counts the call in Host.resumables if its caller would ask the next host for the
// result. It reports whether the call was counted.
func (c *Call) enterResumable() bool {
	if !c.req.Resumable || c.host.cfg.ResumeWait == 0 {
		return false
	}
	c.host.resumables.Add()
	return true
}

func (h *Host) leaveResumable(counted bool) {
	if counted {
		h.resumables.Remove()
	}
}

// expectLoss tells the next host that a call of a pool's tool may have run in this process.
func (h *Host) expectLoss() {
	if losses, ok := h.cfg.Launcher.(driver.LossRecorder); ok {
		losses.ExpectLoss()
	}
}
