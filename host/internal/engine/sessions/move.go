package sessions

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// moveWait bounds each registry write of a move. The write continues even if the caller's context ends.
	moveWait = 5 * time.Second
	// moveRetry is the pause before the registry is asked again whether a move was made.
	moveRetry = 250 * time.Millisecond
)

// destination is the next owner of a session.
type destination struct {
	driver.Owner

	roomCheck durability.RoomCheck
}

// move is a planned move of a session to another node. The move holds the session's turn exclusively.
type move struct {
	lifecycle *Lifecycle
	session   *Entry
	reason    moveReason
	to        destination
	places    places // limits how many moves of one hand-over run at once
	hasPlace  atomic.Bool
	from      driver.Session // the record before the move
	savedSent bool           // the other node has, or may have, the saved bytes
	wouldLose bool           // the move was refused, because it would lose the save hook's result
}

// Move hands one session over to another node. host.Host.HandOverSession lists the errors.
func (l *Lifecycle) Move(ctx context.Context, id driver.SessionID, to driver.Owner) error {
	l.announce(ctx, id, to.Node)
	return l.handOver(ctx, id, destination{to, durability.SendCheckpoint}, make(places, 1))
}

// handOver moves one session to another node. It takes the session's turn ahead of all waiting calls, and then waits for a
// place in slots, which limits concurrent moves.
func (l *Lifecycle) handOver(ctx context.Context, id driver.SessionID, to destination, slots places) error {
	why := reasonOfMove(ctx)
	s, err := l.ownSession(ctx, id)
	if err == nil && s.State().Record.Local() {
		err = driver.SessionNeverMoves()
	}
	if err == nil { // Wait for jobs still arriving from the previous owner, which would overtake the jobs forwarded from here.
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

// run moves the session, and releases its turn. First the home saves the session, then the other node stores the saved
// bytes, and only then the registry records the new owner. run sends the session's waiting jobs to the new owner before it
// returns.
//
// If the registry doesn't answer, it isn't known which node owns the session. No call of the session then runs here until
// resumeHere has found out, in the background. A pause is better than running the session's calls on two nodes at once.
func (m *move) run(ctx context.Context) error {
	// The session's last home may be in the middle of a call, and must not keep running once another node owns the
	// session.
	state, err := m.session.Await(ctx)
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
	case !m.lifecycle.life.Background(func() { m.settle(finishJobs) }): //nolint:contextcheck // settle outlasts the caller
		m.done(perhapsNotMade) // the host ends, and starts no further call of the session
		finishJobs(ctx, err)
	}
	return explainFenced(err)
}

// explainFenced adds a hint to the fenced error with which the registry refuses a move's target node. Other errors pass
// unchanged.
func explainFenced(err error) error {
	if errdefs.ReasonOf(err) != errdefs.Fenced || errdefs.Of(err).Hint != "" {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "the other node is down, stops or is being upgraded; try again once `snakepit cluster status` shows it as up"
	return &e
}

// seal has the home save the session, and records a checkpoint with all of the session's memory.
func (m *move) seal(ctx context.Context, s State) (*departure, error) {
	if err := ctx.Err(); err != nil {
		return nil, errdefs.Ended(ctx, "before the session was moved")
	}
	if err := m.lifecycle.Owns(s.Record); err != nil {
		return nil, err
	}
	d := &departure{lifecycle: m.lifecycle, rules: m.reason.rules(), session: m.session, home: m.lifecycle.pools.Member(s.Record.Home), makeWay: m.makeWay}
	if err := m.depart(ctx, d); err != nil {
		return nil, err
	}
	m.takePlace(ctx) // The move may have released its place while it waited for a slot of the home.
	if m.session.Busy() {
		return nil, errdefs.New(errdefs.WorkerHung, "the hook that saves the session doesn't stop")
	}
	next := durability.NodeMove{To: m.to.Node, Saved: d.saved, NeedsAllKeys: m.reason.needsAllKeys, RoomCheck: m.to.roomCheck}
	return d, m.lifecycle.Memory.SealForNode(ctx, m.session.Durable(), next)
}

// prepare seals the session, and sends the saved bytes to the other node.
func (m *move) prepare(ctx context.Context, s State) error {
	d, err := m.seal(ctx, s)
	if err != nil {
		return err
	}
	saved := d.saved
	if len(saved) == 0 {
		return nil
	}
	bounded, cancel := context.WithTimeout(ctx, m.lifecycle.cfg.SaveTimeout)
	defer cancel()
	err = m.lifecycle.cfg.Peers.HandOver(bounded, m.to.Node, driver.SavedSession{ID: m.from.ID, Epoch: m.from.Epoch, Saved: saved})
	m.savedSent = err == nil || errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err)
	if errdefs.ReasonOf(err) == errdefs.PayloadTooLarge {
		m.savedSent = false
		if refusal := d.refusal(err); refusal != nil {
			m.wouldLose = true
			return refusal
		}
		if !m.session.UsesMemory() { // Otherwise its checkpoint has the bytes.
			m.lifecycle.logStateLost(m.from.ID, s.Record.Home, err)
			m.lifecycle.markUnsaved(ctx, m.session)
		}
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
	return errdefs.Wrap(errdefs.ReasonOf(err), err, "the session stays, since its worker has had no free slot for its hooks")
}

// perhapsNotMade is a value for the parameter made of done.
const perhapsNotMade = false

// done disowns the session on this node, and releases its turn. If made is false, the session may belong to a third node
// or be gone, which the next call finds out. In that case done withdraws the saved bytes, because restoring a session
// without state is better than restoring outdated state.
func (m *move) done(made bool) {
	if !made {
		m.withdrawSaved()
	}
	m.lifecycle.shares.release(m.from.ID)
	m.lifecycle.Disown(m.session, hasMoved)
	m.session.Pass()
}

// settle finds out whether a move with an unknown outcome was made. If the session has left, its waiting jobs follow it.
func (m *move) settle(finishJobs func(context.Context, error)) {
	var notMade error
	if m.resumeHere() {
		notMade = errdefs.New(errdefs.Conflict, "the session has stayed")
	}
	finishJobs(context.Background(), notMade)
}

// resumeHere settles a move whose outcome isn't known, and reports whether the session has stayed. It tries to raise the
// session's epoch, because the move can succeed only from the old epoch. If the epoch rises, the move can't happen any
// more, and the session's calls continue here. A conflict means that the move was made, or that another node has taken the
// session over.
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

// renew raises the session's epoch by binding the session to its current home again.
func (m *move) renew() (driver.Session, error) {
	ctx, cancel := context.WithTimeout(context.Background(), moveWait)
	defer cancel()
	return m.lifecycle.registry.BindSession(ctx, m.from.ID, m.from.Home, m.from.Epoch)
}

// withdrawSaved removes the saved bytes from the other node after a move that wasn't made, since the bytes would be
// outdated by a later move there. It retries until that node answers, or until SavedKept has passed and the node has
// dropped the bytes itself. The session's calls wait meanwhile.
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
