package host

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/session"
)

// minLastSaves is what the hooks of an upgrade have when calls have used up LeaveWait.
const minLastSaves = 10 * time.Second

// Departed gives package embed the sessions that have left their homes, with what these have saved, once Run has returned.
func (h *Host) Departed() []byte { return h.sessions.ExportDeparted() }

// TakeDeparted takes the last host's Departed. It's called before Run.
func (h *Host) TakeDeparted(data []byte) {
	if len(data) == 0 {
		return
	}
	var err error
	if h.departed, err = h.sessions.ImportDeparted(data); err != nil {
		h.log.Error("the sessions of replaced workers go on without what they have saved under the last process", "error", err)
	}
}

// endingWorkers are the workers that won't go on under the next host.
func (h *Host) endingWorkers() []pool.WorkerStatus {
	goesOn := func(w pool.WorkerStatus) bool { return w.State != pool.WorkerDraining && !h.isOutdated(w.Pool) }
	return slices.DeleteFunc(h.Workers(""), goesOn)
}

// emptyEndingWorkers takes the sessions and their memory out of the endingWorkers, once. It first closes the pools
// that the next host replaces, so that no call changes a session after its save hook.
func (h *Host) emptyEndingWorkers(ctx context.Context) {
	h.emptying.Do(func() {
		defer h.isEmptied.Store(true)
		for _, p := range h.pools.All() {
			if h.isOutdated(p.Name()) {
				p.Close()
			}
		}
		ending := h.endingWorkers()
		if busy := h.outdatedWithCalls(); len(busy) > 0 {
			h.endCalls(ctx, busy)
		}
		h.handOverLast(ctx, ending, max(h.leaveWaitLeft(), minLastSaves))
		h.evacuate(ctx, ending)
	})
}

// leaveWaitLeft is zero once the running calls are overdue.
func (h *Host) leaveWaitLeft() time.Duration {
	since := h.leavingSince.Load()
	if since == nil {
		return 0
	}
	return max(h.cfg.LeaveWait-time.Since(*since), 0)
}

func (h *Host) outdatedWithCalls() []*pool.Pool {
	isBusy := func(p *pool.Pool) bool { return h.isOutdated(p.Name()) && p.Status().Busy > 0 }
	return slices.DeleteFunc(slices.Clone(h.pools.All()), func(p *pool.Pool) bool { return !isBusy(p) })
}

// endCalls lets the calls of closed pools run until they are overdue, and then cancels them. They would end with
// their workers, and hold the turns and the slots that hooks and checkpoints need.
func (h *Host) endCalls(ctx context.Context, pools []*pool.Pool) {
	var all sync.WaitGroup
	defer all.Wait()
	for _, p := range pools {
		all.Go(func() {
			poolset.AwaitIdle(ctx, p, h.leaveWaitLeft())
			if p.Status().Busy > 0 {
				h.pools.CutCalls(p)
				poolset.AwaitIdle(ctx, p, p.Config().CancelGrace)
			}
		})
	}
}

// awaitLastSaves puts off the kill of a worker for an overdue call, while its other slots can save other sessions.
func (a *attempt) awaitLastSaves() {
	const lookEvery = 100 * time.Millisecond
	h, m, own := a.call.host, a.grant.Member(), a.session()
	isOther := func(s *session.Entry) bool { return s != own }
	for !a.isHook && h.leaving.Load() && h.isOutdated(m.Pool().Name()) && h.leaveWaitLeft() == 0 && !h.isEmptied.Load() {
		if !hasHooks(m) || m.Pool().Slots(m) == 1 || !slices.ContainsFunc(h.sessions.AtHome(m), isOther) {
			return
		}
		select {
		case <-a.run.Done():
			return
		case <-time.After(lookEvery):
		}
	}
}

// hasHooks reports whether a worker is in service, and its adapter takes part in moves.
func hasHooks(m *pool.Member) bool {
	isHooked := func(hook string) bool { return m.Pool().Hooked(m, hook) }
	return slices.ContainsFunc([]string{driver.HookRestore, driver.HookSave, driver.HookClose}, isHooked)
}

// handOverLast takes the sessions off the workers, and logs how many are left after timeout.
func (h *Host) handOverLast(ctx context.Context, workers []pool.WorkerStatus, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var homes sync.WaitGroup
	defer homes.Wait()
	for m := range h.membersOf(workers) {
		if !hasHooks(m) {
			continue
		}
		homes.Go(func() {
			h.handOverHome(ctx, m)
			if left := len(h.sessions.AtHome(m)); left > 0 {
				h.log.Error("sessions go on under the next process without what their worker holds of them", "sessions", left, "worker", m.ID(),
					"hint", "raise upgrade_wait if the worker's calls or hooks need longer; a strict session needs on_session_restore")
			}
		})
	}
}

// restoreDeparted gives the last host's departed sessions their homes, so that a crash of this host doesn't lose
// what they have saved. It blocks until ctx ends.
func (h *Host) restoreDeparted(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	restoring := make(places, handOverLimit)
	for h.departed != nil && restoring.enter(ctx) {
		select {
		case s := <-h.departed:
			all.Go(func() {
				defer restoring.leave()
				if s.Pool().AwaitWorkers(ctx, 0) == nil && h.gate.stage.Load() == gateOpen && s.NeedsHome() {
					h.findHome(ctx, s)
				}
			})
		case <-ctx.Done():
		}
	}
}
