package sessions

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Turn is a call's hold on its session's turn, the lock that orders the session's calls. A call without a session has a
// nil Turn.
type Turn struct {
	table       *Table
	entry       *Entry
	req         *driver.Request
	affinity    driver.Affinity // the session's affinity, or the call's own if that is stricter
	homeUnused  bool            // no earlier call of the session has reached the home
	grant       *pool.Grant     // set by startOnWorker, as are the fields below; nil: the call is on no worker
	epoch       uint64          // the session's epoch under which the call runs
	local       bool            // the session never leaves its node, so the call may run without a lease
	dueHook     string          // the hook that must run on the worker before the call; empty: none
	takenOverAt uint64          // if not zero, the worker skips dueHook if it already holds the session
	memoryDue   bool            // the worker must load the session's memory before dueHook and the call
	hasOpened   bool            // the open hook has run for this call
	leaseOver   <-chan struct{} // closed when other nodes may own the session; nil: they never do
	isSearching bool            // this call is getting a worker for the session; see BeginSearch
	holding     holding

	parked atomic.Pointer[time.Timer] // the timer that releases a turn which PassAfter has kept for a retry
}

// holding says in which way a Turn holds its session's turn, and so what Pass must do.
type holding int

const (
	owned     holding = iota
	joined            // a call of an earlier host got the turn through JoinTurn
	borrowed          // other code holds the session's turn, and Pass doesn't release it
	givenAway         // a hook that has outlasted the call holds the turn now
)

// ErrHomeChanged says that a call must run on its session's home, but the home has changed since the call was granted a
// worker. The caller tries again.
var ErrHomeChanged error = errdefs.New(errdefs.SessionMoved, "the session's home has changed meanwhile")

// prepare checks that the request may use the session, and sets the call's affinity.
func (t *Turn) prepare(ctx context.Context, p *pool.Pool) error {
	if err := t.lookUp(ctx, p); err != nil {
		return err
	}
	s, err := t.entry.Await(ctx)
	if err != nil {
		return err
	}
	t.leaseOver = t.table.leaseOver(s.Record)
	if t.entry.UsesMemory() {
		t.affinity = driver.AffinityHome
		return nil
	}
	own := t.req.Affinity
	switch {
	case s.phase == phaseOpen:
		own = s.Record.Affinity
	case own == "":
		own = p.Affinity()
	}
	t.affinity, err = own.Asked(t.req.Affinity)
	if t.affinity.Strict() == "" && p.Config().Settings.PerSession { // Only the session's own worker has its data.
		t.affinity = driver.AffinityHome
	}
	return err
}

// lookUp checks that the session belongs to pool p. If the entry is new, it loads the session's record from the registry,
// or checks that the call may open the session.
func (t *Turn) lookUp(ctx context.Context, p *pool.Pool) error {
	s := t.entry
	known, bound := s.claim(p)
	if bound != p {
		return otherPool(s.id, bound.Name(), p.Name())
	}
	if known != phaseNew {
		return nil
	}
	record, err := t.table.registry.Session(ctx, s.id)
	switch {
	case err == nil && record.Pool != p.Name():
		return cmp.Or(t.table.Owns(record), otherPool(s.id, record.Pool, p.Name()))
	case err == nil:
		return t.takeOver(record, p.Member(record.Home), recordedEarlier)
	case errdefs.ReasonOf(err) == errdefs.SessionExpired && p.Config().RefuseExpired:
		return driver.SessionExpired(s.id)
	case MayOpen(t.req, err):
		return nil
	}
	return err
}

// MayOpen reports whether a call may open a new session, given the error err of the registry's look-up. The id of an
// expired session may be reused, unless the pool refuses that, which the caller checks.
func MayOpen(r *driver.Request, err error) bool {
	reason := errdefs.ReasonOf(err)
	return !r.MustExist && (reason == errdefs.SessionNotFound || reason == errdefs.SessionExpired)
}

// takeOver has the entry adopt a record of the registry, unless another node owns the
// session. A record that this node owns without a lease is adopted too: the lease may hold
// again before the call starts. fresh says that the caller has just recorded home as the
// session's home.
func (t *Turn) takeOver(record driver.Session, home *pool.Member, fresh bool) error {
	if err := t.table.Owns(record); errors.Is(err, driver.ErrOwnedElsewhere) {
		return err
	}
	var left driver.Left
	if !fresh {
		home, left = t.table.inherit(t.entry, record, home)
	}
	settled := t.entry.adopt(record, home, fresh, left)
	t.table.rejoin(t.entry, record, left, settled)
	if t.holding != borrowed {
		t.entry.shareTurn()
	}
	return nil
}

// Placement returns the worker that the call prefers or requires, for the pool's Checkout.
func (t *Turn) Placement() pool.Placement {
	if t == nil {
		return pool.Placement{}
	}
	s := t.entry.State()
	x := pool.Placement{Home: s.home, Session: t.entry.id, Next: s.next, Concurrent: s.Record.Concurrent}
	mayNeedHook := s.dueHook() != "" || s.homeIs == homeAwaitsLoad || s.takenOverAt != 0
	x.Settled = s.Open() && !s.hasNothingToLose() && !mayNeedHook && (s.memoryAt == s.home || !t.entry.UsesMemory())
	switch {
	case s.phase != phaseOpen:
	case t.affinity == driver.AffinityHome:
		x.Strict = t.affinity
	case !t.mayMove(s):
		x.Strict = t.affinity.Strict()
	}
	return x
}

// mayMove reports whether the session may get a new home when its current home is gone. A strict session may only if no
// call has reached that home, because then nothing is lost.
func (t *Turn) mayMove(s State) bool {
	if t.affinity.Strict() == "" {
		return true
	}
	return s.hasNothingToLose() && !t.entry.pool.Alive(s.home)
}

// FollowsHome reports whether err says that the session's home has gone while the call waited
// for it, and the call may wait for the session's next home.
func (t *Turn) FollowsHome(err error) bool {
	return t != nil && t.affinity == driver.AffinityHome && errdefs.ReasonOf(err) == errdefs.SessionWorkerUnavailable
}

// EnsureHome makes sure that the session is recorded and has a live home, now that the call
// was granted a worker, and reports whether that worker is the home. It writes to the
// registry only when the session is new or its home is gone. A call that runs elsewhere
// because the home is busy writes nothing.
func (t *Turn) EnsureHome(ctx context.Context, g *pool.Grant) (atHome bool, err error) {
	if t == nil {
		return true, nil
	}
	atHome, err = t.findHome(ctx, g)
	t.EndSearch()
	if errors.Is(err, driver.ErrOwnedElsewhere) {
		t.table.Disown(t.entry, hasMoved) // the entry is out of date: the next call looks the session up
	}
	return atHome, err
}

// findHome opens or rebinds the session until it has a live home, and then calls
// startOnWorker.
func (t *Turn) findHome(ctx context.Context, g *pool.Grant) (atHome bool, err error) {
	m := g.Member()
	for {
		again := false
		var s State
		if s, err = t.entry.Await(ctx); err != nil {
			return false, err
		}
		switch {
		case s.home == m, m.Pool().Alive(s.home): // a draining m isn't Alive, but still serves the calls that waited for it
			return t.startOnWorker(g)
		case s.phase == phaseNew:
			err = t.open(ctx, m)
		case s.phase == phaseMoved:
			err = driver.SessionMoved(t.entry.id)
		case t.mayMove(s):
			again, err = t.rebind(ctx, m)
		default:
			err = driver.SessionWorkerUnavailable(t.entry.id)
		}
		if err != nil {
			return false, err
		}
		if !again && !t.entry.State().unsettled() {
			return t.startOnWorker(g)
		}
	}
}

// unsettled reports whether a session still lacks a home after a call has opened or rebound it. That happens while the
// session may return to its last home, or if the registry had a newer record without a home, restored from a backup.
func (s State) unsettled() bool {
	if s.pending != nil {
		return true
	}
	return s.Open() && s.Record.Home == ""
}

// open records a new session whose home is m. If another call or node has already recorded the session, open uses the
// existing record.
func (t *Turn) open(ctx context.Context, m *pool.Member) error {
	done, err := t.table.reserveShare(ctx, t.entry.id, t.req.Caller)
	if err != nil {
		return err
	}
	defer done()
	record, err := t.table.registry.OpenSession(t.table.withOverdue(ctx), driver.Session{
		ID: t.entry.id, Pool: m.Pool().Name(), Home: m.ID(), TTL: termsIn(m.Pool(), t.entry.id).WithData(), OpenedAt: time.Now(),
		Affinity: t.affinity, Concurrent: t.req.Concurrent, Availability: t.req.Availability,
	})
	if err != nil && ctx.Err() != nil {
		t.table.noteUnseenOpen(t.entry.id, m.ID())
	}
	if err != nil {
		return err
	}
	if record.Affinity.Rank() > t.affinity.Rank() {
		t.affinity = record.Affinity
	}
	fresh := record.Home == m.ID()
	return t.takeOver(record, t.homeOf(record, m), fresh)
}

// rebind makes m the new home of a session whose home is gone. If another call of the session is already finding a home,
// rebind waits for that call and returns again as true, so that the caller checks the session once more. If the registry
// has a newer record, rebind adopts that record.
func (t *Turn) rebind(ctx context.Context, m *pool.Member) (again bool, err error) {
	done, wait := t.entry.lockHome(nil)
	if done == nil {
		select {
		case <-wait:
			return true, nil
		case <-ctx.Done():
			return false, errdefs.Ended(ctx, "while another call of its session looked for a new home")
		}
	}
	s := t.entry.State()
	b := &binding{entry: t.entry, home: m, from: s.Record.Epoch, unlock: done}
	defer b.release()
	if m.Pool().Alive(s.home) {
		return true, nil // the call that held the lock before has found a home
	}
	if err := t.refuseUnsaved(ctx, m); err != nil {
		return false, err
	}
	record, err := b.write(ctx)
	if err == nil {
		home := t.homeOf(record, m)
		fresh := home != nil // no call of this session has reached this home
		err = t.takeOver(record, home, fresh)
	}
	return false, err
}

// homeOf returns the worker that a record names as home, which is usually m. It returns nil if that worker isn't on this
// host.
func (t *Turn) homeOf(record driver.Session, m *pool.Member) *pool.Member {
	if record.Home == m.ID() {
		return m
	}
	return m.Pool().Member(record.Home)
}

// MarkReached records that the call has started on its worker. If the worker is the session's home, it may hold data of
// the session from now on.
func (t *Turn) MarkReached(atHome bool) {
	if t != nil && atHome && t.homeUnused {
		t.entry.note(eventCallStarted)
	}
}

// Terms returns the session's epoch under which the call runs, and whether the session is local, so that the call needs no
// lease.
func (t *Turn) Terms() (epoch uint64, local bool) { return t.epoch, t.local }

// CurrentEpoch returns the session's epoch now, which may be higher than the epoch that Terms returns.
func (t *Turn) CurrentEpoch() uint64 { return t.entry.State().Record.Epoch }

// Pass ends the turn and hands it to the next call in the queue.
func (t *Turn) Pass() {
	switch {
	case t == nil, t.holding == givenAway:
	case t.holding == joined:
		t.entry.passResumed()
	case t.holding == borrowed:
		t.LeaveWorker()
	default:
		t.entry.passFrom(t.grant, time.Now())
	}
}

// giveAway moves the session's turn and the grant from t to a new Turn, and returns the new Turn. Afterwards t.Pass does
// nothing.
func (t *Turn) giveAway() *Turn {
	next := &Turn{table: t.table, entry: t.entry, grant: t.grant, leaseOver: t.leaseOver, holding: t.holding}
	t.grant, t.holding = nil, givenAway
	return next
}
