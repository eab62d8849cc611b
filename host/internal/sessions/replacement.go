package sessions

import (
	"context"
	"errors"
	"sync"

	"github.com/snakepit-go/snakepit/host/internal/durability"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// leavingHome is a worker that is about to be stopped in order, and hands its sessions over
// to the other workers of its pool.
type leavingHome struct {
	lifecycle *Lifecycle
	member    *pool.Member
	all       sync.WaitGroup

	// isSwapped says that the worker's successor starts only after its end, so no session can wait for a new home until then.
	isSwapped bool

	// Each semaphore bounds the sessions that are in one step at once. They are separate, since
	// awaiting and restoring may take as long as another session's call.
	saving    places // with the session's turn: run the hooks at the home
	awaiting  places // without it: wait until the home has a free slot
	restoring places // without it: find another home
}

// EmptyHome takes all sessions off their home m, with what m saves of them. A session with saved state gets a new
// home at once, and any other session with its next call. EmptyHome blocks until that's done or ctx ends. Sessions
// that are left then lose their home as if it had died.
//
// A session that runs a call departs when that has ended, ahead of the calls that wait. It holds up no other session.
func (l *Lifecycle) EmptyHome(ctx context.Context, m *pool.Member) {
	n := min(max(m.Pool().Slots(m), 1), MovesAtOnce)
	h := &leavingHome{lifecycle: l, member: m, saving: make(places, n), awaiting: make(places, n), restoring: make(places, n)}
	successor := m.Pool().Successor(m)
	h.isSwapped = successor != nil && successor.Worker() == nil
	all := l.AtHome(m)
	if hasWritingHooks(m) {
		for _, s := range all {
			l.Memory.NoteLastHook(Durable(s), durability.HookExpected)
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

// take takes the session's turn alone, and a place in h.saving. It returns false when the session has ended or
// moved, or ctx has ended. While there's no place, the session's own calls go on: none waits longer than homeSlotWait.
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

// handOver hands over a session that was taken. While long calls have all slots of the home, the session's own calls go on.
func (h *leavingHome) handOver(ctx context.Context, s *Entry) {
	l := h.lifecycle
	d := &departure{lifecycle: l, rules: ForReplacement.rules(), session: s, home: h.member}
	for !h.try(ctx, d) {
		if !h.awaitSlot(ctx, d.slotRequest()) || !h.take(ctx, s) {
			return
		}
	}
	restoresLater := h.isSwapped || l.life.IsOutdated(h.member.Pool().Name()) // The successor or the next host does that.
	if s.NeedsHome() && !restoresLater && h.restoring.enter(ctx) {
		defer h.restoring.leave()
		l.findHome(ctx, s)
	}
}

// try runs a departure, and frees its session's turn and its place in h.saving. It returns false if a later try may succeed.
func (h *leavingHome) try(ctx context.Context, d *departure) (isOver bool) {
	defer h.saving.leave()
	defer d.session.PassUnused()
	v, _ := d.run(ctx) // A session that stays is lost with its home.
	if v == noSlot && d.mayCloseLater() {
		if n := d.takeOff(); n.Due() {
			h.all.Go(func() { h.lifecycle.runCloseHook(ctx, n, moveHookWait) })
		}
		return true
	}
	return v != noSlot && v != noLease
}

// mayCloseLater reports whether only the close hook is due, and no call of the session has to wait for that.
func (d *departure) mayCloseLater() bool {
	return !d.saves && !isCapable(d.home, capableWrites) && !d.session.UsesMemory()
}

// awaitSlot waits until the home has had a free slot, and reports whether ctx has lasted.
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

// noteSkippedHooks notes a loss in the memory of each session that a worker still has after its hand-over has timed out.
func (l *Lifecycle) noteSkippedHooks(m *pool.Member) {
	if hasOwnLeavingHook(m) { // The worker itself knows of resources that haven't ended.
		for _, s := range l.AtHome(m) {
			l.Memory.NoteLastHook(Durable(s), durability.HookMissed)
		}
	}
}
