package host

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/lifetime"
	"github.com/snakepit-go/snakepit/host/pool"
)

// ResumeWait is how long resumable calls wait for the next host; zero: they end with this host.
func (h *Host) ResumeWait() time.Duration { return h.cfg.ResumeWait }

// LeaveCalls ends a host that was told to Leave, if all its calls can go on under the next host, and
// reports whether it did. Their callers get host_unreachable. It doesn't block, and only one
// goroutine calls it.
func (h *Host) LeaveCalls() bool {
	if !h.life.IsLeaving() || pool.IsDone(h.life.CallsLeft()) {
		return false
	}
	if calls, can := h.CanLeaveCalls(); calls == 0 || !can || h.callIDs.QueuedJobBytes() > 0 {
		return false
	}
	if h.sessions.HasWorkersToEmpty() { // Callers wouldn't wait long enough once their calls are left.
		h.life.Background(func() { h.sessions.EmptyEndingWorkers(context.Background()) })
		return false
	}
	h.closeForNextHost()
	return true
}

// CanLeaveCalls counts the calls that are under way, and reports whether all can go on under the next host.
func (h *Host) CanLeaveCalls() (calls int64, can bool) {
	calls = h.life.Inside()
	if calls != h.resumables.Count() || h.callIDs.QueuedJobBytes() > callids.MaxJobBytes {
		return calls, false
	}
	return calls, !slices.ContainsFunc(h.pools.All(), h.holdsCalls)
}

// FinishCallsOf names the pools whose workers the next host will replace. Their calls can't go on under that host,
// and the memory of a busy worker's sessions would be lost with it.
func (h *Host) FinishCallsOf(pools []string) { h.life.SetOutdated(pools) }

// holdsCalls reports whether a pool has a call that can't go on under the next host.
func (h *Host) holdsCalls(p *pool.Pool) bool {
	if h.life.IsOutdated(p.Name()) {
		return p.Status().Busy > 0
	}
	return !p.CanLeaveCalls()
}

// LeaveCallsNow is LeaveCalls without its condition. A call that can't go on ends as it would in a crash.
// Queued jobs go to [Host.PassedJobs]. It blocks while the workers that end with this host save their sessions.
func (h *Host) LeaveCallsNow() {
	h.callIDs.PassJobsOn()
	h.sessions.EmptyEndingWorkers(context.Background())
	h.closeForNextHost()
}

// LeaveOverdueCalls is LeaveCallsNow for a host that was told to Leave, has waited for its calls, and passes no jobs
// on. It does nothing, and reports false, if no running call could go on under the next host.
func (h *Host) LeaveOverdueCalls() bool {
	goesOnBusy := func(p *pool.Pool) bool { return !h.life.IsOutdated(p.Name()) && p.Status().Busy > 0 }
	if !h.life.IsLeaving() || pool.IsDone(h.life.CallsLeft()) || h.resumables.Count() == 0 || !slices.ContainsFunc(h.pools.All(), goesOnBusy) {
		return false
	}
	h.log.Warn("the upgrade waits no longer: any call that can't go on under the next process is cut short", "upgrade_wait", h.cfg.LeaveWait)
	h.sessions.EmptyEndingWorkers(context.Background())
	h.closeForNextHost()
	return true
}

func (h *Host) closeForNextHost() {
	h.leaving.Do(func() {
		h.resumables.Leave()
		h.life.Advance(lifetime.Closed)
		for _, p := range h.pools.All() {
			p.LeaveCalls()
		}
		h.life.NoteCallsLeft()
	})
}

// keep says why a run outlives this host.
func (c *Call) keep(g *pool.Grant) driver.Keep {
	switch {
	case !c.req.Resumable || !g.Worker().Keeps():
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
	if h.cfg.Launcher != nil {
		h.cfg.Launcher.ExpectLoss()
	}
}

// Departed gives package embed the sessions that have left their homes, with what these have saved, once Run has returned.
func (h *Host) Departed() []byte { return h.sessions.ExportDeparted() }

// TakeDeparted takes the last host's Departed. It's called before Run.
func (h *Host) TakeDeparted(data []byte) { h.sessions.TakeDeparted(data) }
