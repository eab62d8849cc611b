package host

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// homeSlotWait is how long a session's calls wait, at most, for a free slot in which its home
// can run the hooks of the hand-over. Then they go on, and the hand-over is tried again.
const homeSlotWait = time.Second

// leavingHome is a worker that is about to be stopped in order, and hands its sessions over
// to the other workers of its pool.
type leavingHome struct {
	host   *Host
	member *pool.Member
	all    sync.WaitGroup

	// isSwapped says that the worker's successor starts only after its end, so no session can wait for a new home until then.
	isSwapped bool

	// mayStay is for one session whose home goes on. If its save hook fails, it stays, and saveErr says why.
	mayStay bool
	saveErr error

	// Each semaphore bounds the sessions that are in one step at once. They are separate, since
	// awaiting and restoring may take as long as another session's call.
	saving    places // with the session's turn: run the hooks at the home
	awaiting  places // without it: wait until the home has a free slot
	restoring places // without it: find another home
}

// places is a semaphore.
type places chan struct{}

// enter waits for a place, and reports whether it got one before ctx ended.
func (p places) enter(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	select {
	case p <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p places) leave() { <-p }

// handOverHome takes all sessions off their home m, with what m saves of them. A session with
// saved state gets a new home at once, and any other session with its next call. handOverHome
// blocks until that's done or ctx ends. Sessions that are left then lose their home as if it
// had died.
//
// A session that runs a call is handed over when that has ended, ahead of the calls that
// wait. It holds up no other session.
func (h *Host) handOverHome(ctx context.Context, m *pool.Member) {
	n := min(max(m.Pool().Slots(m), 1), handOverLimit)
	l := &leavingHome{host: h, member: m, saving: make(places, n), awaiting: make(places, n), restoring: make(places, n)}
	successor := m.Pool().Successor(m)
	l.isSwapped = successor != nil && successor.Worker() == nil
	sessions := h.sessions.AtHome(m)
	defer func() {
		l.all.Wait()
		if l.isSwapped {
			h.findHomesLater(ctx, sessions)
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			h.noteSkippedHooks(m)
		}
	}()
	if hasWritingHooks(m) {
		for _, s := range sessions {
			h.memory.ExpectLastHooks(s)
		}
	}
	for _, s := range sessions {
		if !l.saving.enter(ctx) {
			return
		}
		free := s.TakeIfFree()
		if !free {
			l.saving.leave()
		}
		l.all.Go(func() {
			if free || l.take(ctx, s) {
				l.handOver(ctx, s)
			}
		})
	}
}

// take takes the session's turn alone, and a place in l.saving. It returns
// false when the session has ended or moved, or ctx has ended. While there's no place, the
// session's own calls go on: none waits longer than homeSlotWait.
func (l *leavingHome) take(ctx context.Context, s *sessions.Entry) bool {
	for ctx.Err() == nil && s.TakeFirst(ctx) == nil {
		bounded, cancel := context.WithTimeout(ctx, homeSlotWait)
		entered := l.saving.enter(bounded)
		cancel()
		if entered {
			return true
		}
		s.PassUnused()
	}
	return false
}

// handOver hands over a session that was taken. While long calls have all slots of the home,
// the session's own calls go on.
func (l *leavingHome) handOver(ctx context.Context, s *sessions.Entry) {
	for !l.try(ctx, s) {
		if !l.awaitSlot(ctx, s) || !l.take(ctx, s) {
			return
		}
	}
	restoresLater := l.host.isOutdated(l.member.Pool().Name()) // The next host does that.
	if s.NeedsHome() && !restoresLater && !l.isSwapped && l.restoring.enter(ctx) {
		defer l.restoring.leave()
		l.host.findHome(ctx, s)
	}
}

// try hands a session over, and frees its turn and its place in l.saving. It returns false if that must be
// tried again: there was no free slot for the save hook or for the end of resources, or no lease.
func (l *leavingHome) try(ctx context.Context, s *sessions.Entry) (done bool) {
	defer l.saving.leave()
	defer s.PassUnused()
	return l.leave(ctx, s)
}

// leave is try for a caller that keeps the session's turn.
func (l *leavingHome) leave(ctx context.Context, s *sessions.Entry) (done bool) {
	at, err := s.Await(ctx)
	if err != nil || !at.IsAt(l.member) || !at.MayLeave() {
		return true
	}
	if l.host.callIDs.AwaitAllResumed(ctx, s.ID()) != nil { // Such a call may not have joined the turn yet.
		return !l.mayStay
	}
	if err := l.host.sessions.Owns(at.Record); err != nil {
		return errdefs.ReasonOf(err) != errdefs.Fenced
	}
	save, home, saved := s.SaveHook(at)
	if !l.member.Pool().Alive(l.member) {
		return true
	}
	if home == nil && !l.member.HasHook(driver.HookClose) {
		l.takeOff(s, saved)
		return true
	}
	bounded, cancel := context.WithTimeout(ctx, homeSlotWait)
	defer cancel()
	c, slot, err := l.slot(bounded, s)
	switch {
	case err == nil:
		hooks := &slotHooks{l.host, s, c, slot, alsoWhileDraining}
		if l.isForNextHost() {
			hooks.admission = alsoWhenClosed
		}
		defer hooks.release()
		return l.runHooks(ctx, hooks, save, saved)
	case home != nil, isCapable(l.member, capableWrites), s.UsesMemory():
		return false
	default: // the close hook alone is left, and no call has to wait for that
		l.tellLater(ctx, l.takeOff(s, saved))
	}
	return true
}

// runHooks has the home save the session, takes the session off it, and tells the home so. It
// returns false, and changes nothing, when the lease has ended. save is the zero Hook if there
// is none to run. Then saved is what an earlier home has saved.
func (l *leavingHome) runHooks(ctx context.Context, hooks *slotHooks, save sessions.Hook, saved []byte) (done bool) {
	if save.Name != "" {
		result, err := hooks.run(ctx, save, l.host.cfg.SaveTimeout)
		if !hooks.session.State().IsAt(l.member) {
			return true // it has ended, or another node owns it
		}
		switch errdefs.ReasonOf(err) { //nolint:exhaustive // after any other error the session goes on without what was to be saved
		case errdefs.WorkerCrashed:
			return true
		case errdefs.Cancelled, errdefs.Draining: // the host ends
			return !l.mayStay
		case errdefs.Fenced:
			return false
		}
		if err == nil {
			saved, err = l.host.decodeSaved(result)
		}
		if err != nil && l.mayStay {
			l.saveErr = err
			return false
		}
		if err != nil {
			l.host.logStateLost(hooks.session.ID(), l.member.ID(), err)
			l.host.memory.NoteMissedHook(hooks.session)
		}
	}
	switch n := l.takeOff(hooks.session, saved); {
	case hooks.slot == nil:
		l.tellLater(ctx, n)
	case n.Due():
		hook, err := n.Hook()
		if hooks.session.UsesMemory() { // Its resources write their last to that memory, also if the reload's caller has left.
			ctx = context.WithoutCancel(ctx)
		}
		if err == nil {
			_, err = hooks.run(ctx, hook, sessions.CloseHookWait)
		}
		l.host.logNotTold(n, err)
		l.host.noteFailedHook(hooks.session, err)
	}
	return true
}

// tellLater runs the close hook in a slot of its own, once the home has a free slot.
func (l *leavingHome) tellLater(ctx context.Context, n *sessions.CloseNotice) {
	if n.Due() {
		l.all.Go(func() { l.host.runCloseHook(ctx, n, moveHookWait) })
	}
}

// slot waits for a slot of the home, ahead of the calls that wait for it.
func (l *leavingHome) slot(ctx context.Context, s *sessions.Entry) (*Call, *pool.Grant, error) {
	hook := sessions.Hook{Name: driver.HookSave, Session: s.ID()}
	run := hookRun{Hook: hook, pool: l.member.Pool(), home: l.member, priority: driver.PriorityHigh, isLast: l.isForNextHost()}
	return l.host.hookSlot(ctx, run)
}

// isForNextHost reports whether the hooks run although the host takes no more calls, since another host is to restore the sessions.
func (l *leavingHome) isForNextHost() bool { return !l.mayStay && l.host.leavingSince.Load() != nil }

// awaitSlot waits until the home has had a free slot, and reports whether ctx has lasted.
func (l *leavingHome) awaitSlot(ctx context.Context, s *sessions.Entry) bool {
	if !l.awaiting.enter(ctx) {
		return false
	}
	defer l.awaiting.leave()
	if !l.host.sessions.LeaseLost() {
		if _, g, err := l.slot(ctx, s); err == nil {
			g.Release()
			return ctx.Err() == nil
		}
	}
	return pool.Sleep(ctx, leaseRetry)
}

// takeOff takes the session off its home.
func (l *leavingHome) takeOff(s *sessions.Entry, saved []byte) *sessions.CloseNotice {
	n, kept := s.LeaveHome(saved)
	if !kept {
		l.host.logStateLost(s.ID(), l.member.ID(), errdefs.New(errdefs.QueueFull, "too much is kept of other sessions already"))
	}
	return n
}
