package sessions

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Turn is a call's turn in its session. A nil Turn is that of a call without a session.
type Turn struct {
	table       *Table
	entry       *Entry
	req         *driver.Request
	affinity    driver.Affinity // the session's, or the call's own if that is stricter
	homeUnused  bool            // the home had no call before this one
	grant       *pool.Grant     // set by startOnWorker, as are the fields below; nil: the call is on no worker
	epoch       uint64          // the session's epoch under which the call runs
	local       bool            // the session never leaves its node, so the call may run without a lease
	dueHook     string          // the hook that must run on the worker before the call; empty: none
	takenOverAt uint64          // not zero: the worker skips that hook if it has the session
	memoryDue   bool            // the worker must load the session's memory before the hook
	hasOpened   bool            // the open hook has run for this call
	leaseOver   <-chan struct{} // closed when other nodes may own the session; nil: they never do
	isSearching bool            // it has begun the entry's search
	holding     holding

	parked atomic.Pointer[time.Timer] // passes on a turn that PassAfter has kept
}

// holding is how a Turn has its entry's turn.
type holding int

const (
	owned     holding = iota
	joined            // it's from JoinTurn
	borrowed          // the entry's turn stays with its holder when this one is passed
	givenAway         // a hook that has outlasted the call has it now
)

// ErrHomeChanged says that a call which takes its session's home alone was granted another
// worker, because the home has changed meanwhile. The caller tries again.
var ErrHomeChanged error = errdefs.New(errdefs.SessionMoved, "the session's home has changed meanwhile")

// prepare makes sure that the session may be used as the request asks, and sets the
// affinity of the call.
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
	if t.affinity.Strict() == "" && p.Config().Settings.PerSession { // No other worker has anything of the session.
		t.affinity = driver.AffinityHome
	}
	return err
}

// lookUp asks the registry about a session that this host doesn't know.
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

// MayOpen reports whether a call may open its session, when err says why a registry hasn't
// found it. An id whose session has expired may be used again, unless its pool refuses that.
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

// Placement is the worker that the call prefers, or that it takes alone.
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

// mayMove reports whether the session may get a new home when its own is gone. A strict
// session may only as long as no call has reached the home, because then nothing is lost.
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

// unsettled reports whether a session still needs a home after a call has opened or rebound it.
// The session may go on with its last home, or the registry had a newer record without a home, from a
// backup.
func (s State) unsettled() bool {
	if s.pending != nil {
		return true
	}
	return s.Open() && s.Record.Home == ""
}

// open records a new session whose home is m. If another call or node has recorded it
// before, that record counts.
func (t *Turn) open(ctx context.Context, m *pool.Member) error {
	record, err := t.table.registry.OpenSession(t.table.withOverdue(ctx), driver.Session{
		ID: t.entry.id, Pool: m.Pool().Name(), Home: m.ID(), TTL: m.Pool().Config().SessionTTL, OpenedAt: time.Now(),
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

// rebind gives a session whose home is gone a new one. If another of the session's calls is
// doing that already, rebind waits for it, and again tells the caller to look at the
// session once more. If the registry has a newer record, rebind takes that over.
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
	record, err := b.write(ctx)
	if err == nil {
		home := t.homeOf(record, m)
		fresh := home != nil // no call of this session has reached this home
		err = t.takeOver(record, home, fresh)
	}
	return false, err
}

// homeOf is the worker that a record names, most likely m; nil: it isn't on this host.
func (t *Turn) homeOf(record driver.Session, m *pool.Member) *pool.Member {
	if record.Home == m.ID() {
		return m
	}
	return m.Pool().Member(record.Home)
}

// MarkReached records that the call has started on its worker. If that is the session's
// home, it may keep something in memory from now on.
func (t *Turn) MarkReached(atHome bool) {
	if t != nil && atHome && t.homeUnused {
		t.entry.note(eventCallStarted)
	}
}

// Terms are the session's epoch under which the call runs, and whether the call may go on
// without a lease.
func (t *Turn) Terms() (epoch uint64, local bool) { return t.epoch, t.local }

// CurrentEpoch is the session's epoch now, which may be higher than that of Terms.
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

// giveAway returns a Turn that has all that t had. Passing t does nothing from now on.
func (t *Turn) giveAway() *Turn {
	next := &Turn{table: t.table, entry: t.entry, grant: t.grant, leaseOver: t.leaseOver, holding: t.holding}
	t.grant, t.holding = nil, givenAway
	return next
}
