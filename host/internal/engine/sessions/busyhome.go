package sessions

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// moveSpeed estimates how many bytes of session memory a move saves and loads per second, if the memory consists of
	// many small objects.
	moveSpeed = 64 << 20
	// calmAfter is the interval at which a session's count of recent moves drops by one.
	calmAfter = 10 * time.Second
	// maxRecentMoves caps a session's count of recent moves. In a crowded pool, each counted move makes the session wait
	// four times as long before its next move.
	maxRecentMoves = 6
)

// The reasons why a session stays at a busy home. ExplainStay puts one of them into an error's hint, after "because".
const (
	staysForHooks     = "its adapter has session hooks or session resources"
	staysForAffinity  = "its affinity asks for that"
	staysForKnob      = "move_after is infinity"
	staysForNode      = "it's a local session, whose calls must not need the registry"
	staysForOwnCall   = "a call of its own runs there"
	staysForKeys      = "its memory has a value that can't be pickled"
	staysForSize      = "its memory is too large to move within queue_timeout"
	staysForFailure   = "the checkpoints of its memory fail"
	staysAfterAttempt = "its move didn't succeed"
	staysForLoad      = "another worker couldn't load its checkpoint"
	staysForSilence   = "that worker hasn't given a checkpoint in time, as when the memory is large or a tool holds the interpreter's lock"
	staysForBusyPool  = "no other worker was free after move_after"
)

const busyHomeCure = "give the adapter more slots, or each session a worker of its own with worker_per_session"

// A Follower belongs to one call. If the session's home is busy and the pool grants the call another, free worker, the
// Follower moves the session to that worker. A call whose session has no memory has a nil Follower, and its affinity alone
// decides whether it may take another worker.
//
// After waiting for move_after, a call keeps its place in its home's queue, and also asks for any worker that no other
// call waits for. If the call gets such a worker while the session's memory has unsaved changes, the call gives the slot
// back, has a last checkpoint taken, and queues again. Once the memory is saved, the session departs, and the call runs as
// the first call at the new home. The call holds the session's turn throughout, so no other call overtakes it. The old
// worker keeps the memory until the new worker has loaded the checkpoint. If that load fails, the session returns to the
// old worker and stays there.
type Follower struct {
	lifecycle *Lifecycle
	session   *Entry
	ticket    *pool.Ticket

	saved    <-chan struct{} // closed when the checkpoint that this call started has ended; nil: none was started
	hasTried bool            // the call has made its one attempt to move the session
}

// Follow returns the Follower for a call that has a turn and waits for a worker with the ticket t. It returns nil if the
// session has no memory, or has a worker of its own.
func (l *Lifecycle) Follow(turn *Turn, t *pool.Ticket) *Follower {
	if !turn.Entry().UsesMemory() || t.Pool().Config().Settings.PerSession {
		return nil
	}
	f := &Follower{lifecycle: l, session: turn.entry, ticket: t}
	t.AllowMoving(f.rule)
	return f
}

// rule is the call's pool.MoveRule: it returns how long the call waits for its home first, and
// whether the session may move. In a crowded pool a free worker is soon busy again, so each recent move lengthens the
// wait.
func (f *Follower) rule(home *pool.Member, isCrowded bool) (after time.Duration, mayMove bool) {
	if !f.session.State().IsAt(home) { // Another call has already moved this concurrent session.
		return 0, true
	}
	after = f.ticket.Pool().Config().Memory.WithDefaults().MoveAfter
	if isCrowded {
		after <<= 2 * f.session.recentMoves(time.Now())
	}
	return max(after, f.moveTakes()), f.whyStays(home) == ""
}

func (f *Follower) moveTakes() time.Duration {
	return time.Duration(float64(f.lifecycle.Memory.SizeOf(f.session.id)) / moveSpeed * float64(time.Second))
}

// whyStays returns the reason why the session can't leave its home now, or "" if the session can leave.
func (f *Follower) whyStays(home *pool.Member) string {
	l, s := f.lifecycle, f.session
	obstacle := l.Memory.Transfer(s.Durable()).Obstacle()
	switch {
	case poolset.HasSessionHooks(home):
		return staysForHooks
	case s.isTiedToHome() || f.ticket.Affinity().Rank() > driver.AffinityHint.Rank():
		return staysForAffinity
	case f.ticket.Pool().Config().Memory.MoveAfter < 0:
		return staysForKnob
	case s.State().Record.Local():
		return staysForNode
	case s.Busy() || l.resumed.Has(s.id):
		return staysForOwnCall
	case f.moveTakes() > f.ticket.Timeout():
		return staysForSize
	case f.saved != nil && !pool.IsDone(f.saved):
		return staysForSilence
	case obstacle == durability.LoadHasFailed:
		return staysForLoad
	case obstacle == durability.KeysAreLeftOut:
		return staysForKeys
	case obstacle == durability.CheckpointsFail:
		return staysForFailure
	case f.hasTried:
		return staysAfterAttempt
	}
	return ""
}

// MayRunIn reports whether the call may run in the slot g, which Checkout has just granted. If g isn't on the home that
// the call waited for, MayRunIn tries to take the session off that home, with the reason ForBusyHome. If it returns false,
// it has released g, and the call must check out again.
//
// The call holds no slot while a checkpoint is taken, since the busy home may be slow to answer.
func (f *Follower) MayRunIn(ctx context.Context, g *pool.Grant) bool {
	if f == nil || f.ticket.MovesFrom() == nil {
		return true
	}
	home, memory := f.ticket.MovesFrom(), f.lifecycle.Memory.Transfer(f.session.Durable())
	isUnsaved := memory.IsUnsaved()
	switch {
	case !f.session.State().IsAt(home), f.whyStays(home) != "":
	case !home.Pool().Alive(home): // The home is draining, so the call finds the session a new home in the usual way.
		return true
	case isUnsaved && f.saved == nil:
		f.saved = memory.SealInBackground()
		f.ticket.AwaitCheckpoint(ctx, g, f.saved)
		return false
	default:
		f.hasTried = true
		if !isUnsaved && f.depart(ctx, home, memory) {
			return true
		}
	}
	f.ticket.WasRevoked()
	g.Release()
	return false
}

// depart takes the session off its home, and reports whether that succeeded. The session's memory must have no unsaved
// changes.
func (f *Follower) depart(ctx context.Context, home *pool.Member, memory durability.Transfer) bool {
	l, s := f.lifecycle, f.session
	if memory.Seal(ctx) != nil {
		return false
	}
	leaving := departure{lifecycle: l, rules: ForBusyHome.rules(), session: s, home: home}
	if v, _ := leaving.run(ctx); v != departed || s.State().IsAt(home) {
		return false
	}
	s.noteMove(time.Now())
	memory.Done()
	return true
}

// ExplainStay adds a hint to the error of a call whose time has run out while it waited for its session's home.
func (f *Follower) ExplainStay(turn *Turn, err error) error {
	at, reason := turn.Placement(), errdefs.ReasonOf(err)
	isLate := reason == errdefs.QueueTimeout || reason == errdefs.Deadline
	if !isLate || at.Strict == "" || at.Home == nil || at.Home.Pool().Config().Settings.PerSession {
		return err
	}
	var why string
	switch {
	case f == nil && poolset.HasSessionHooks(at.Home):
		why = staysForHooks
	case f == nil:
		why = staysForAffinity
	default:
		why = cmp.Or(f.whyStays(at.Home), staysForBusyPool)
	}
	e := *errdefs.Of(err)
	if e.Hint != "" {
		e.Hint += "; "
	}
	e.Hint += "the session stayed at its busy home, because " + why + "; " + busyHomeCure
	return &e
}

// isTiedToHome reports whether the session was opened with an affinity stricter than hint.
func (s *Entry) isTiedToHome() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.isTied
}

// noteMove counts a move away from a busy home.
func (s *Entry) noteMove(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	remembered := min(max(s.calmAt.Sub(now), 0), maxRecentMoves*calmAfter)
	s.calmAt = now.Add(remembered + calmAfter)
}

// recentMoves counts the session's recent moves away from busy homes. One move is forgotten every calmAfter.
func (s *Entry) recentMoves(now time.Time) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(max(s.calmAt.Sub(now)-1, 0) / calmAfter)
}
