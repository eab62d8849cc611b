package host

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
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
	departed, err := h.sessions.ImportDeparted(data)
	h.departed = departed
	if err != nil {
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
		defer close(h.emptied)
		for _, p := range h.pools.All() {
			if h.isOutdated(p.Name()) {
				p.Close()
			}
		}
		ending := h.endingWorkers()
		h.cutOverdueCalls(ctx)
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
			ctx, giveUp := context.WithCancel(ctx)
			defer giveUp()
			homes.Go(func() { h.awaitOnlyStuck(ctx, m); giveUp() })
			h.handOverHome(ctx, m)
			h.reportUnsaved(m)
		})
	}
}

// reportUnsaved tells the log, and their memories, of the sessions that an ending worker still has.
func (h *Host) reportUnsaved(m *pool.Member) {
	left := h.sessions.AtHome(m)
	if len(left) == 0 {
		return
	}
	h.log.Error("sessions go on under the next process without what their worker holds of them", "sessions", len(left), "worker", m.ID(),
		"hint", "raise upgrade_wait if the worker's calls or hooks need longer; a strict session needs on_session_restore")
	h.noteSkippedHooks(m)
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
