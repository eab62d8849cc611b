package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Durable returns the session as the [durability.Keeper] sees it, without allocating.
func (s *Entry) Durable() durability.Session { return durableSession{s} }

// durableSession implements [durability.Session].
type durableSession struct{ *Entry }

func (s durableSession) State() durability.State { return s.Entry.State().durable() }

func (s durableSession) Owner() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.owner
}

func (s durableSession) ShareTurn() (pass func()) { return s.JoinTurn().Pass }

func (s State) durable() durability.State {
	return durability.State{Record: s.Record, IsOpen: s.Open(), Home: s.home}
}

// entryOf is the inverse of Durable.
func entryOf(s durability.Session) *Entry {
	own, _ := s.(durableSession) // The Keeper gets all its sessions from this package.
	return own.Entry
}

// durableSessions implements [durability.Sessions].
type durableSessions struct{ lifecycle *Lifecycle }

func (d durableSessions) Find(id driver.SessionID) durability.Session {
	if s := d.lifecycle.Find(id); s != nil {
		return s.Durable()
	}
	return nil
}

func (d durableSessions) IsLocal(ctx context.Context, id driver.SessionID) bool {
	record, err := d.lifecycle.registry.Session(ctx, id)
	return err == nil && record.Local()
}

func (d durableSessions) Owns(record driver.Session) error { return d.lifecycle.Owns(record) }

func (d durableSessions) HasResumedCall(id driver.SessionID) bool { return d.lifecycle.resumed.Has(id) }

func (d durableSessions) AwaitResumedCalls(ctx context.Context, id driver.SessionID) error {
	return d.lifecycle.resumed.Await(ctx, id)
}

func (d durableSessions) TakeIfIdle(ctx context.Context, s durability.Session) bool {
	return d.lifecycle.takeTurn(ctx, entryOf(s), ForSleep.turn) == nil
}

func (d durableSessions) DepartToSleep(ctx context.Context, session durability.Session, unload func() (bool, error)) (isRefused bool, err error) {
	l, s := d.lifecycle, entryOf(session)
	if !l.enterUnlessEnding() {
		return false, driver.Draining()
	}
	defer l.life.Exit()
	leaving := departure{lifecycle: l, rules: ForSleep.rules(), session: s, home: l.pools.Member(s.State().Record.Home)}
	if v, err := leaving.run(ctx); err != nil {
		return v == refused, err
	}
	hasCheckpoint, err := unload()
	if hasCheckpoint {
		s.ForgetSaved()
	}
	return false, err
}

func (d durableSessions) MayMove(s durability.Session) bool {
	return d.lifecycle.mayMoveByItself(entryOf(s))
}

func (d durableSessions) MoveToRoom(ctx context.Context, s durability.Session, worker durability.WorkerFate) error {
	why := forRoom
	if worker == durability.WorkerEnds {
		why = forRoomAtEnd
	}
	return d.lifecycle.moveToRoom(ctx, entryOf(s), why)
}
