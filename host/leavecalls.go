package host

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// ResumeWait is how long resumable calls wait for the next host; zero: they end with this host.
func (o *Handover) ResumeWait() time.Duration { return o.host.cfg.ResumeWait }

// LeaveCalls ends a host that was told to Leave, if all its calls can go on under the next host, and
// reports whether it did. Their callers get host_unreachable. It doesn't block, and only one
// goroutine calls it.
func (o *Handover) LeaveCalls() bool {
	if !o.host.life.IsLeaving() || pool.IsDone(o.host.life.CallsLeft()) {
		return false
	}
	if calls, can := o.CanLeaveCalls(); calls == 0 || !can || o.host.callIDs.QueuedJobBytes() > 0 {
		return false
	}
	if o.host.sessions.HasWorkersToEmpty() { // Callers wouldn't wait long enough once their calls are left.
		o.host.life.Background(func() { o.host.sessions.EmptyEndingWorkers(context.Background()) })
		return false
	}
	o.closeForNextHost()
	return true
}

// CanLeaveCalls counts the calls that are under way, and reports whether all can go on under the next host.
func (o *Handover) CanLeaveCalls() (calls int64, can bool) {
	calls = o.host.life.Inside()
	if calls != o.resumables.Count() || o.host.callIDs.QueuedJobBytes() > callids.MaxJobBytes {
		return calls, false
	}
	return calls, !slices.ContainsFunc(o.host.pools.All(), o.holdsCalls)
}

// FinishCallsOf names the pools whose workers the next host will replace. Their calls can't go on under that host,
// and the memory of a busy worker's sessions would be lost with it.
func (o *Handover) FinishCallsOf(pools []string) { o.host.life.SetOutdated(pools) }

// holdsCalls reports whether a pool has a call that can't go on under the next host.
func (o *Handover) holdsCalls(p *pool.Pool) bool {
	if o.host.life.IsOutdated(p.Name()) {
		return p.Status().Busy > 0
	}
	return !p.CanLeaveCalls()
}

// LeaveCallsNow is LeaveCalls without its condition. A call that can't go on ends as it would in a crash.
// Queued jobs go to [Handover.PassedJobs]. It blocks while the workers that end with this host save their sessions.
func (o *Handover) LeaveCallsNow() {
	o.host.callIDs.PassJobsOn()
	o.host.sessions.EmptyEndingWorkers(context.Background())
	o.closeForNextHost()
}

// LeaveOverdueCalls is LeaveCallsNow for a host that was told to Leave, has waited for its calls, and passes no jobs
// on. It does nothing, and reports false, if no running call could go on under the next host.
func (o *Handover) LeaveOverdueCalls() bool {
	goesOnBusy := func(p *pool.Pool) bool { return !o.host.life.IsOutdated(p.Name()) && p.Status().Busy > 0 }
	if !o.host.life.IsLeaving() || pool.IsDone(o.host.life.CallsLeft()) || o.resumables.Count() == 0 || !slices.ContainsFunc(o.host.pools.All(), goesOnBusy) {
		return false
	}
	o.host.log.Warn("the upgrade waits no longer: any call that can't go on under the next process is cut short", "upgrade_wait", o.host.cfg.LeaveWait)
	o.host.sessions.EmptyEndingWorkers(context.Background())
	o.closeForNextHost()
	return true
}

func (o *Handover) closeForNextHost() {
	o.leaving.Do(func() {
		o.resumables.Leave()
		o.host.life.Advance(lifetime.Closed)
		for _, p := range o.host.pools.All() {
			p.LeaveCalls()
		}
		o.host.life.NoteCallsLeft()
	})
}

func (o *Handover) leaveResumable(counted bool) {
	if counted {
		o.resumables.Remove()
	}
}

// expectLoss tells the next host that a call of a pool's tool may have run in this process.
func (o *Handover) expectLoss() {
	if o.host.cfg.Launcher != nil {
		o.host.cfg.Launcher.ExpectLoss()
	}
}

// waitOnOtherNode counts a call as resumable while another node queues it. If this engine leaves its calls meanwhile,
// the call keeps its place there, and is no longer work that Run waits for.
func (o *Handover) waitOnOtherNode() (end func() (isStillInside bool)) {
	o.resumables.Add()
	var isDecided atomic.Bool
	ended := make(chan struct{})
	o.host.life.Go(func() {
		select {
		case <-ended:
		case <-o.host.life.CallsLeft():
			if isDecided.CompareAndSwap(false, true) {
				o.resumables.Remove()
				o.host.life.Exit()
			}
		}
	})
	return func() bool {
		close(ended)
		return isDecided.CompareAndSwap(false, true)
	}
}
