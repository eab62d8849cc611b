package host

import (
	"context"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/session"
)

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

// emptyEndingWorkers takes the sessions and their memory out of the workers that won't go on under the next host.
// The gate and the pools are closed, so no call changes a session after its save hook.
func (h *Host) emptyEndingWorkers(ctx context.Context) {
	goesOn := func(w pool.WorkerStatus) bool { return w.State != pool.WorkerDraining && !h.isOutdated(w.Pool) }
	ending := slices.DeleteFunc(h.Workers(""), goesOn)
	bounded, cancel := context.WithTimeout(ctx, max(h.cfg.LeaveWait, h.cfg.SaveTimeout))
	defer cancel()
	var homes sync.WaitGroup
	for m := range h.membersOf(ending) {
		if slices.ContainsFunc([]string{driver.HookRestore, driver.HookSave, driver.HookClose}, func(hook string) bool { return m.Pool().Hooked(m, hook) }) {
			homes.Go(func() { h.emptyHome(bounded, m) })
		}
	}
	homes.Wait()
	h.evacuate(ctx, ending)
}

// emptyHome is handOverHome for a host that has waited for its calls already. It gives up when the calls that are
// cut short have all slots of the home.
func (h *Host) emptyHome(ctx context.Context, m *pool.Member) {
	l := &leavingHome{host: h, member: m, saving: make(places, min(max(m.Pool().Slots(m), 1), handOverLimit))}
	beginning, giveUp := context.WithCancel(ctx)
	defer giveUp()
	for _, s := range h.sessions.AtHome(m) {
		if !l.saving.enter(beginning) {
			break
		}
		l.all.Go(func() {
			defer l.saving.leave()
			if !l.leaveSoon(ctx, s) {
				giveUp()
			}
		})
	}
	l.all.Wait()
	if left := len(h.sessions.AtHome(m)); left > 0 && m.HasHook(driver.HookSave) && m.HasHook(driver.HookRestore) {
		h.log.Error("sessions go on under the next process without what their worker holds of them", "sessions", left, "worker", m.ID(),
			"hint", "raise upgrade_wait if the worker's calls or save hooks need longer")
	}
}

// leaveSoon is leave for a session whose turn a checkpoint or another hand-over may have. It skips a session
// that stays busy.
func (l *leavingHome) leaveSoon(ctx context.Context, s *session.Entry) (homeHadSlot bool) {
	bounded, cancel := context.WithTimeout(ctx, l.host.cfg.SaveTimeout)
	defer cancel()
	if s.TakeFirst(bounded) != nil {
		return true
	}
	defer s.PassUnused()
	return l.leave(ctx, s)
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
