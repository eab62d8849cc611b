package sessions

import (
	"context"
	"errors"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// leavingHome is a worker that is about to be stopped gracefully, and hands its sessions over to the other workers of its
// pool.
type leavingHome struct {
	lifecycle *Lifecycle
	member    *pool.Member
	all       sync.WaitGroup

	// isSwapped says that the worker's successor starts only after this worker has ended. The hand-over then must not wait
	// for the sessions to get new homes.
	isSwapped bool

	// Each semaphore limits how many sessions are in one step of the hand-over at once. The steps have separate limits,
	// since awaiting and restoring may take as long as another session's call.
	saving    places // running the hooks at the home, while holding the session's turn
	awaiting  places // waiting for a free slot at the home, without the turn
	restoring places // finding a new home, after releasing the turn
}

// EmptyHome takes all sessions off their home m, and keeps what m's save hook returns for each. A session with saved bytes
// or strict affinity gets a new home at once, and any other session with its next call. EmptyHome blocks until that's done
// or ctx ends. Sessions that are still at m then lose their home as if it had died.
//
// A session that is running a call departs when that call has ended, ahead of its waiting calls. Other sessions don't wait
// for it.
func (l *Lifecycle) EmptyHome(ctx context.Context, m *pool.Member) {
	n := min(max(m.Pool().Slots(m), 1), MovesAtOnce)
	h := &leavingHome{lifecycle: l, member: m, saving: make(places, n), awaiting: make(places, n), restoring: make(places, n)}
	successor := m.Pool().Successor(m)
	h.isSwapped = successor != nil && successor.Worker() == nil
	all := l.AtHome(m)
	if hasWritingHooks(m) {
		for _, s := range all {
			l.Memory.NoteLastHook(s.Durable(), durability.HookExpected)
		}
	}
	h.beginAll(ctx, all)
	h.all.Wait()
	if h.isSwapped {
		l.findHomesLater(ctx, all)
	}
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		l.noteSkippedHooks(m)
	}
}

func (h *leavingHome) beginAll(ctx context.Context, all []*Entry) {
	for _, s := range all {
		if !h.saving.enter(ctx) {
			return
		}
		isFree := s.TakeIfFree()
		if !isFree {
			h.saving.leave()
		}
		h.all.Go(func() {
			if isFree || h.take(ctx, s) {
				h.handOver(ctx, s)
			}
		})
	}
}

// take takes the session's turn exclusively, and a place in h.saving. It returns false if the session has ended or moved,
// or ctx has ended. If no place is free within homeSlotWait, take releases the turn so that the session's calls can run,
// and tries again.
func (h *leavingHome) take(ctx context.Context, s *Entry) bool {
	for ctx.Err() == nil && h.lifecycle.takeTurn(ctx, s, ForReplacement.turn) == nil {
		bounded, cancel := context.WithTimeout(ctx, homeSlotWait)
		entered := h.saving.enter(bounded)
		cancel()
		if entered {
			return true
		}
		s.PassUnused()
	}
	return false
}

// handOver takes a session off the leaving worker, and finds it a new home if it needs one. The caller holds the session's
// turn and a place in h.saving. While long calls occupy all slots of the worker, handOver releases the turn between
// attempts.
func (h *leavingHome) handOver(ctx context.Context, s *Entry) {
	l := h.lifecycle
	why := ForReplacement
	if h.member.Pool().MayStay(h.member) && l.isServing() && !l.life.IsLeaving() {
		why = forReload
	}
	d := &departure{lifecycle: l, rules: why.rules(), session: s, home: h.member}
	for !h.try(ctx, d) {
		if !h.awaitSlot(ctx, d.slotRequest()) || !h.take(ctx, s) {
			return
		}
	}
	// The successor or the next host restores the session.
	restoresLater := h.isSwapped || l.life.IsOutdated(h.member.Pool().Name())
	if s.NeedsHome() && !restoresLater && h.restoring.enter(ctx) {
		defer h.restoring.leave()
		l.findHome(ctx, s)
	}
}

// try runs a departure once, and then releases the session's turn and the place in h.saving. It returns false if the
// departure found no slot or no lease, and should be retried.
func (h *leavingHome) try(ctx context.Context, d *departure) (isOver bool) {
	defer h.saving.leave()
	defer d.session.PassUnused()
	v, err := d.run(ctx) // A session that stays for another cause than a refusal is lost with its home.
	if v == refused {
		h.lifecycle.log.Error("a replaced worker stays for a session", "session", d.session.id, "worker", h.member.ID(), "error", err)
		h.member.Pool().KeepFor(h.member, d.session.id, err)
	}
	if v == noSlot && d.mayCloseLater() {
		if n := d.takeOff(ctx); n.Due() {
			h.all.Go(func() { h.lifecycle.runCloseHook(ctx, n, moveHookWait) })
		}
		return true
	}
	return v != noSlot && v != noLease
}

// mayCloseLater reports whether the close hook is the only hook to run, and the session may continue elsewhere before that
// hook runs.
func (d *departure) mayCloseLater() bool {
	return !d.saves && !isCapable(d.home, capableWrites) && !d.session.UsesMemory()
}

// awaitSlot waits until the home has a free slot, but doesn't keep the slot. Without a lease or after an error, it pauses
// for hookRetry instead. It returns false if ctx has ended.
func (h *leavingHome) awaitSlot(ctx context.Context, r slotRequest) bool {
	if !h.awaiting.enter(ctx) {
		return false
	}
	defer h.awaiting.leave()
	if !h.lifecycle.LeaseLost() {
		if s, err := h.lifecycle.acquire(ctx, r); err == nil {
			s.release()
			return ctx.Err() == nil
		}
	}
	return sleep.For(ctx, hookRetry)
}

// noteSkippedHooks records, for each session still at m after an unfinished hand-over, that its save or close hook was
// missed, so that its memory may lack their writes.
func (l *Lifecycle) noteSkippedHooks(m *pool.Member) {
	if hasOwnLeavingHook(m) { // Resources that haven't ended need no note here: the worker tracks them itself.
		for _, s := range l.AtHome(m) {
			l.Memory.NoteLastHook(s.Durable(), durability.HookMissed)
		}
	}
}

// RetryStaying repeats the hand-over of the pool's workers that stay for their sessions.
func (l *Lifecycle) RetryStaying(ctx context.Context, p *pool.Pool) {
	staying, _ := p.Staying()
	for _, m := range staying {
		l.EmptyHome(ctx, m)
	}
}

// TrySaves runs the save hook of each session whose home is m, and discards the results. It returns the error of the
// first session that would refuse to leave m in a reload.
func (l *Lifecycle) TrySaves(ctx context.Context, m *pool.Member) error {
	for _, s := range l.AtHome(m) {
		if !m.Pool().Hooked(m, driver.HookSave) || l.takeTurn(ctx, s, turnNext) != nil {
			continue
		}
		d := departure{lifecycle: l, rules: rules{wait: waitPatiently, save: saveUnlessWaived}, session: s, home: m, skipsEndHook: true}
		v, err := d.run(ctx)
		s.PassUnused()
		if v == refused {
			return l.At(err, s.id)
		}
	}
	return nil
}
