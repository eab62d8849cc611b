package sessions

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// PoolMove says to which pool a session of this node goes.
type PoolMove struct {
	Session driver.SessionID
	To      *pool.Pool
	// Try fails unless the code of To can load the session's last checkpoint.
	Try func(ctx context.Context) error
}

// MoveToPool gives a session of this node to another pool, after the calls that came before. host.Host.MoveSessionToPool lists
// the errors.
func (l *Lifecycle) MoveToPool(ctx context.Context, to PoolMove) error {
	if !l.enterUnlessEnding() {
		return driver.Draining()
	}
	defer l.life.Exit()
	s, err := l.ownSession(ctx, to.Session)
	if errdefs.ReasonOf(err) == errdefs.PoolNotFound {
		return l.movePoolless(ctx, to)
	}
	if err != nil {
		return err
	}
	tk := pool.NewTicket(s.Pool(), "", driver.Request{}, nil)
	defer tk.Close()
	if err := s.take(ctx, tk, forItself); errors.Is(err, errClosed) {
		return driver.SessionNotFound(to.Session)
	} else if err != nil {
		return err
	}
	m := &move{lifecycle: l, session: s, reason: forOtherPool, to: destination{roomCheck: durability.IgnoreRoom}, places: make(places, 1)}
	return m.runToPool(ctx, to)
}

// movePoolless moves a session whose pool this node lacks. No call can use such a session, so it has no turn to take.
func (l *Lifecycle) movePoolless(ctx context.Context, to PoolMove) error {
	record, err := l.registry.Session(ctx, to.Session)
	if err == nil {
		err = l.checkPoolMove(ctx, record, to)
	}
	if err != nil {
		return err
	}
	defer l.ownAnew(context.WithoutCancel(ctx), to.Session)
	return l.recordPool(ctx, record, to)
}

// runToPool moves the session, and releases its turn. If the registry doesn't answer, the session's calls wait until resumeHere has
// found out which pool has the session.
func (m *move) runToPool(ctx context.Context, to PoolMove) error {
	l := m.lifecycle
	if err := m.prepareForPool(ctx, to); err != nil {
		m.session.PassUnused()
		return err
	}
	err := l.recordPool(ctx, m.from, to)
	detached := context.WithoutCancel(ctx)
	settle := func() { //nolint:contextcheck // it outlives the request, and ends with the host
		if m.resumeHere() {
			l.dropSavedOf(m.from)
		} else {
			l.ownAnew(detached, to.Session)
		}
	}
	switch {
	case errdefs.ReasonOf(err) == errdefs.VersionMismatch: // Nothing was proposed.
		l.dropSavedOf(m.from)
		m.session.PassUnused()
	case err == nil || !l.life.Background(settle):
		l.Disown(m.session, hasMoved)
		l.ownAnew(detached, to.Session)
		m.session.Pass()
	}
	return err
}

// prepareForPool seals the session, and checks that the other pool can go on with it.
func (m *move) prepareForPool(ctx context.Context, to PoolMove) error {
	state, err := m.session.Await(ctx)
	if err != nil {
		return err
	}
	if !state.Open() {
		return driver.SessionNotFound(to.Session)
	}
	m.from = state.Record
	d, err := m.seal(ctx, state)
	if err != nil {
		return err
	}
	if len(d.saved) > 0 && !to.To.Tools().HasSaveHook() {
		return errdefs.New(errdefs.Conflict, "the session stays, since pool %s has no session hooks for what on_session_save has returned", to.To.Name())
	}
	if err := m.lifecycle.checkPoolMove(ctx, m.from, to); err != nil {
		return err
	}
	return m.lifecycle.Keep(driver.SavedSession{ID: m.from.ID, Epoch: m.from.Epoch, Saved: d.saved})
}

// checkPoolMove refuses a session with stored jobs, since nothing has checked their arguments against the other pool's code.
func (l *Lifecycle) checkPoolMove(ctx context.Context, record driver.Session, to PoolMove) error {
	if l.mayHaveJob != nil && l.mayHaveJob(ctx, record.ID) {
		e := errdefs.New(errdefs.Conflict, "the session stays, since it may have stored jobs that need pool %s", record.Pool)
		e.Hint = "let the session's jobs end, or cancel them; `snakepit jobs` lists them"
		return e
	}
	return to.Try(ctx)
}

// recordPool goes on even if the caller's context ends.
func (l *Lifecycle) recordPool(ctx context.Context, record driver.Session, to PoolMove) error {
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), moveWait)
	defer cancel()
	_, err := l.Memory.RecordPool(bounded, record, to.To.Name())
	return err
}

func (l *Lifecycle) dropSavedOf(record driver.Session) {
	_ = l.Keep(driver.SavedSession{ID: record.ID}) // Keeping nothing can't fail.
}

// ownAnew puts a session into the table as the registry has it now, if it's still this node's.
func (l *Lifecycle) ownAnew(ctx context.Context, id driver.SessionID) {
	if record, err := l.registry.Session(ctx, id); err == nil && !l.OwnsElsewhere(record.Owner) {
		l.Own(record)
	}
}
