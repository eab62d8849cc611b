package sessions

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/durability"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// moveWait bounds each registry write of a move. The write goes on although the caller
	// has left.
	moveWait = 5 * time.Second
	// moveRetry is the pause before the registry is asked again whether a move was made.
	moveRetry = 250 * time.Millisecond
)

// destination is the next owner of a session.
type destination struct {
	driver.Owner

	roomCheck durability.RoomCheck
}

// move is a planned move of a session. The move holds the session's turn alone.
type move struct {
	lifecycle *Lifecycle
	session   *Entry
	reason    moveReason
	to        destination
	places    places // bounds the moves of a hand-over that work at once
	hasPlace  atomic.Bool
	from      driver.Session // the record before the move
	savedSent bool           // the other node has, or may have, the saved bytes
	wouldLose bool           // the session stays for what its save hook gives
}

// Move hands one session over to another node, as host.Host.HandOverSession says.
func (l *Lifecycle) Move(ctx context.Context, id driver.SessionID, to driver.Owner) error {
	l.announce(ctx, id, to.Node)
	return l.handOver(ctx, id, destination{to, durability.SendCheckpoint}, make(places, 1))
}

// handOver takes the session's turn, ahead of all waiting calls, and moves the session once
// it has one of the slots.
func (l *Lifecycle) handOver(ctx context.Context, id driver.SessionID, to destination, slots places) error {
	why := reasonOfMove(ctx)
	s, err := l.ownSession(ctx, id)
	if err == nil && s.State().Record.Local() {
		err = driver.SessionNeverMoves()
	}
	if err == nil { // Jobs that still come from the last owner would overtake those that leave.
		err = l.calls.AwaitArrivals(ctx, &driver.Request{Session: id})
	}
	if err == nil {
		err = l.calls.AwaitJoined(ctx, id)
	}
	if err == nil {
		err = l.takeTurn(ctx, s, why.turn)
	}
	if err != nil {
		return l.At(err, id)
	}
	m := &move{lifecycle: l, session: s, reason: why, to: to, places: slots}
	m.takePlace(ctx)
	defer m.makeWay()
	return l.At(m.run(ctx), id)
}

// ownSession returns the entry of a session that this node owns. A session that isn't in
// use gets a new entry.
func (l *Lifecycle) ownSession(ctx context.Context, id driver.SessionID) (*Entry, error) {
	if err := driver.ValidateSessionID(id); err != nil {
		return nil, err
	}
	record, err := l.registry.Session(ctx, id)
	if err == nil {
		err = l.Owns(record)
	}
	if err != nil {
		return nil, err
	}
	l.Own(record)
	if s := l.Find(id); s != nil {
		return s, nil
	}
	return nil, errPoolIsMissing(record.Pool)
}

// takePlace waits for a place among the concurrent moves. If ctx ends first, the move fails at its next step.
func (m *move) takePlace(ctx context.Context) {
	if !m.hasPlace.Load() && m.places.enter(ctx) {
		m.hasPlace.Store(true)
	}
}

// makeWay releases this move's place among the concurrent moves, so that another session can move meanwhile.
func (m *move) makeWay() {
	if m.hasPlace.Swap(false) {
		m.places.leave()
	}
}

// run moves the session, and passes its turn on. The order is: the home saves the session,
// the other node keeps the saved bytes, and only then the registry records the new owner.
// The session's waiting jobs follow it before run returns.
//
// When the registry's answer is missing, it isn't known which node owns the session. Then
// no call of it runs here until that is settled by resumeHere, which run doesn't wait for.
// A pause is better than running the session's calls on two nodes at once.
func (m *move) run(ctx context.Context) error {
	state, err := m.session.Await(ctx) // its last home may be in the middle of a call, and must not go on beside the new owner
	if err != nil {
		m.session.Pass()
		return err
	}
	m.from = state.Record
	if !state.Open() {
		m.session.Pass()
		return driver.SessionNotFound(m.session.ID())
	}
	if err = m.prepare(ctx, state); err != nil {
		m.withdrawSaved()
		m.session.Pass()
		return err
	}
	finishJobs := m.lifecycle.calls.AnnounceJobs(ctx, m.from.ID, m.to.Node)
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveWait)
	defer cancel()
	_, err = m.lifecycle.owners.MoveSession(bounded, m.from.ID, m.from.Epoch, m.to.Owner)
	switch {
	case err == nil, errdefs.ReasonOf(err) == errdefs.Conflict:
		m.done(err == nil)
		finishJobs(ctx, err)
	case !m.lifecycle.life.Background(func() { m.settle(finishJobs) }): //nolint:contextcheck // it outlasts the caller
		m.done(perhapsNotMade) // the host ends, and starts no further call of the session
		finishJobs(ctx, err)
	}
	return explainFenced(err)
}

// explainFenced gives a hint to the registry's refusal of a move's target.
func explainFenced(err error) error {
	if errdefs.ReasonOf(err) != errdefs.Fenced || errdefs.Of(err).Hint != "" {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "the other node is down, stops or is being upgraded; try again once `snakepit cluster status` shows it as up"
	return &e
}

// prepare has the home save the session, and sends the saved bytes to the other node.
func (m *move) prepare(ctx context.Context, s State) error {
	if err := ctx.Err(); err != nil {
		return errdefs.Ended(ctx, "before the session was moved")
	}
	if err := m.lifecycle.Owns(s.Record); err != nil {
		return err
	}
	d := departure{lifecycle: m.lifecycle, rules: m.reason.rules(), session: m.session, home: m.lifecycle.pools.Member(s.Record.Home), makeWay: m.makeWay}
	if err := m.depart(ctx, &d); err != nil {
		return err
	}
	saved := d.saved
	m.takePlace(ctx) // It may have made way while it waited for its worker.
	if m.session.Busy() {
		return errdefs.New(errdefs.WorkerHung, "the hook that saves the session doesn't stop")
	}
	next := durability.NodeMove{To: m.to.Node, Saved: saved, NeedsAllKeys: m.reason.needsAllKeys, RoomCheck: m.to.roomCheck}
	if err := m.lifecycle.Memory.SealForNode(ctx, Durable(m.session), next); err != nil {
		return err
	}
	if len(saved) == 0 {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, m.lifecycle.cfg.SaveTimeout)
	defer cancel()
	err := m.lifecycle.cfg.Peers.HandOver(bounded, m.to.Node, driver.SavedSession{ID: m.from.ID, Epoch: m.from.Epoch, Saved: saved})
	m.savedSent = err == nil || errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err)
	if errdefs.ReasonOf(err) == errdefs.PayloadTooLarge {
		m.savedSent = false
		if refusal := d.refusal(err); refusal != nil {
			m.wouldLose = true
			return refusal
		}
		m.lifecycle.logStateLost(m.from.ID, s.Record.Home, err)
		return nil
	}
	return err
}

// depart runs the move's departure, and fails if the session stays.
func (m *move) depart(ctx context.Context, d *departure) error {
	v, err := d.run(ctx)
	m.wouldLose = v == refused
	if v != noSlot {
		return err
	}
	if errdefs.ReasonOf(err) == errdefs.SessionWorkerUnavailable {
		m.lifecycle.logStateLost(m.from.ID, d.home.ID(), err)
		return nil
	}
	// The mover may be a node that stops, and reports to nobody.
	m.lifecycle.log.Error("a session isn't moved, because its worker has no free slot for its hooks", "session", m.from.ID, "worker", d.home.ID(), "error", err)
	return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its worker has had no free slot for its hooks")
}

// perhapsNotMade is a value for the parameter made of done.
const perhapsNotMade = false

// done disowns the session here. Unless the move was certainly made, the session may belong
// to a third node or be gone, which the next call finds out. The saved bytes are withdrawn
// then, because restoring a session without state is better than restoring outdated state.
func (m *move) done(made bool) {
	if !made {
		m.withdrawSaved()
	}
	m.lifecycle.shares.release(m.from.ID)
	m.lifecycle.Disown(m.session, hasMoved)
	m.session.Pass()
}

// settle finds out what has become of a move, and lets the session's jobs follow if it has left.
func (m *move) settle(finishJobs func(context.Context, error)) {
	var notMade error
	if m.resumeHere() {
		notMade = errdefs.New(errdefs.Conflict, "the session has stayed")
	}
	finishJobs(context.Background(), notMade)
}

// resumeHere settles a move whose outcome isn't known. It raises the session's epoch, since
// the move could only be made from the old epoch. If that succeeds the move can't be made any
// more, and the session's calls go on here. If it fails with conflict, the move was made, or
// another node has taken the session over.
func (m *move) resumeHere() (hasStayed bool) {
	for {
		record, err := m.renew()
		switch {
		case err == nil:
			m.withdrawSaved()
			m.session.Renew(record)
			m.session.Pass()
			return true
		case errdefs.ReasonOf(err) == errdefs.Conflict, isGone(err), !m.lifecycle.life.Sleep(context.Background(), moveRetry):
			m.done(perhapsNotMade)
			return false
		}
	}
}

// isGone reports whether err says that the session has ended.
func isGone(err error) bool {
	r := errdefs.ReasonOf(err)
	return r == errdefs.SessionNotFound || r == errdefs.SessionExpired
}

// renew binds the session to the home that it has, which raises its epoch.
func (m *move) renew() (driver.Session, error) {
	ctx, cancel := context.WithTimeout(context.Background(), moveWait)
	defer cancel()
	return m.lifecycle.registry.BindSession(ctx, m.from.ID, m.from.Home, m.from.Epoch)
}

// withdrawSaved removes the saved bytes from the other node after a move that wasn't made:
// they would be out of date when the session does move there. If the node can't be told, it
// forgets them after SavedKept; until then the session's calls wait.
func (m *move) withdrawSaved() {
	if !m.savedSent {
		return
	}
	m.savedSent = false
	until := time.Now().Add(SavedKept)
	for time.Now().Before(until) {
		ctx, cancel := context.WithTimeout(context.Background(), m.lifecycle.cfg.SaveTimeout)
		err := m.lifecycle.cfg.Peers.HandOver(ctx, m.to.Node, driver.SavedSession{ID: m.from.ID, Epoch: m.from.Epoch})
		cancel()
		if err == nil || !m.lifecycle.life.Sleep(context.Background(), moveRetry) {
			return
		}
	}
}
