package sessions

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CheckCopy returns an error for a copy that can't succeed whichever sessions exist: an id is invalid, the ids are equal,
// or the request comes from inside a call of the session from.
func CheckCopy(ctx context.Context, from, to driver.SessionID) error {
	if err := driver.ValidateSessionID(from); err != nil {
		return err
	}
	if err := driver.ValidateSessionID(to); err != nil {
		return errdefs.New(errdefs.InvalidArguments, "the copy needs another id: %s", errdefs.MessageOf(err))
	}
	if from == to {
		return errdefs.New(errdefs.Conflict, "session %q can't be copied to its own id", names.Cut(string(from)))
	}
	if pool.LineageOf(ctx).Has(from) {
		e := errdefs.New(errdefs.CallCycle, "session %q is copied between its calls, and one of them waits for this copy; nothing was copied", names.Cut(string(from)))
		e.Hint = "copy the session after that call has returned"
		return e
	}
	return nil
}

// Copy opens a new session with the id to, as a copy of the session from, once the source's earlier calls have ended. Copy
// holds the turns of both ids while it calls write to record the copy. So no call or close of either id runs meanwhile,
// and the copy is in the table before any other request can use it.
func (t *Table) Copy(ctx context.Context, from, to driver.SessionID, write func(ctx context.Context, source *Entry, to driver.SessionID) (driver.Session, error)) error {
	p, err := t.findPool(ctx, from)
	if err != nil {
		return err
	}
	source, err := t.takeSource(ctx, from, p)
	if err != nil {
		return err
	}
	defer source.PassUnused()
	target, err := t.takeTarget(ctx, to, p)
	if err != nil {
		return err
	}
	defer target.Pass()
	record, err := write(t.withOverdue(ctx), source, to)
	if err != nil {
		return err
	}
	isUnopened := source.State().dueHook() == driver.HookOpen // The source's open hook has failed, or has never run.
	target.adopt(record, nil, isUnopened, driver.Left{})
	return nil
}

// findPool returns the pool of a session that is recorded, or that a call is about to open.
func (t *Table) findPool(ctx context.Context, id driver.SessionID) (*pool.Pool, error) {
	var name string
	if s := t.Find(id); s != nil {
		_, known := s.claim(nil)
		name = known.Name()
	} else {
		record, err := t.registry.Session(ctx, id)
		if err != nil {
			return nil, err
		}
		name = record.Pool
	}
	p := t.engine.Pool(name)
	if p == nil {
		return nil, errPoolIsMissing(name)
	}
	return p, nil
}

// takeSource waits for the exclusive turn of the session to be copied, and returns its entry. The session must exist.
func (t *Table) takeSource(ctx context.Context, id driver.SessionID, p *pool.Pool) (*Entry, error) {
	r := &driver.Request{Session: id, MustExist: true}
	for {
		s, err := t.takeAlone(ctx, r, p)
		if err != nil || s.boundTo() == p {
			return s, err
		}
		// lookUp makes the turn of a concurrent session shared, so release the turn afterwards and take it again.
		err = (&Turn{table: t, entry: s, req: r}).lookUp(ctx, p)
		s.PassUnused()
		if err != nil {
			return nil, err
		}
	}
}

// takeTarget takes the exclusive turn of the copy's id, and fails if that id is in use. If a session with that id is being
// closed, takeTarget waits for the close.
func (t *Table) takeTarget(ctx context.Context, id driver.SessionID, p *pool.Pool) (*Entry, error) {
	if s := t.Find(id); s != nil && t.expire(ctx, s, time.Now()) == nil && s.staysOpen() {
		return nil, checkpoint.CopyExists(id)
	}
	s, err := t.takeAlone(ctx, &driver.Request{Session: id}, p)
	if err != nil {
		return nil, err
	}
	if err := t.checkUnused(ctx, s, p); err != nil {
		s.PassUnused()
		return nil, err
	}
	return s, nil
}

// checkUnused returns an error unless pool p may open a new session under the entry's id. If another node's session has
// that id, the registry refuses the write later.
func (t *Table) checkUnused(ctx context.Context, s *Entry, p *pool.Pool) error {
	if known, _ := s.claim(p); known != phaseNew {
		return checkpoint.CopyExists(s.id)
	}
	_, err := t.registry.Session(ctx, s.id)
	if errdefs.ReasonOf(err) == errdefs.SessionExpired && p.Config().RefuseExpired {
		return err
	}
	return nil
}

// takeAlone waits in line, as Enter does, for the exclusive turn of the request's session, and returns the session's
// entry.
func (t *Table) takeAlone(ctx context.Context, r *driver.Request, p *pool.Pool) (*Entry, error) {
	tk := pool.NewTicket(p, "", driver.Request{}, nil)
	defer tk.Close()
	for {
		s, err := t.findOrAdd(r.Session, p)
		if err != nil {
			return nil, err
		}
		if x := t.expire(ctx, s, time.Now()); x != nil {
			err = x.await(ctx, r, p, tk)
			if err != nil {
				return nil, err
			}
			continue
		}
		err = s.take(ctx, tk, forItself)
		if !errors.Is(err, errClosed) {
			return s, err
		}
		t.remove(s)
	}
}

// staysOpen reports whether the session is open, and this host isn't closing it.
func (s *Entry) staysOpen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.phase == phaseOpen && !s.isClosing
}

func errPoolIsMissing(name string) error {
	return errdefs.New(errdefs.PoolNotFound, "the session belongs to pool %s, which this host doesn't have", name)
}

// CopyWithMemory copies a session of this node. A stop or an upgrade waits for the copy, as for a call.
func (l *Lifecycle) CopyWithMemory(ctx context.Context, from, to driver.SessionID) error {
	admitted := lifetime.WhileServing
	if pool.LineageOf(ctx) != nil {
		admitted = lifetime.WhileDraining
	}
	if err := l.life.Enter(admitted); err != nil {
		return err
	}
	defer l.life.Exit()
	return l.Copy(ctx, from, to, l.copyInTurn)
}

// copyInTurn copies the session s with its memory and its hooks' data, and returns the copy's record. The caller holds the turn of s
// exclusively.
func (l *Lifecycle) copyInTurn(ctx context.Context, s *Entry, to driver.SessionID) (driver.Session, error) {
	if err := l.checkRestoresCopies(s.boundTo()); err != nil {
		return driver.Session{}, err
	}
	if _, _, err := l.storeHookData(ctx, s); err != nil {
		return driver.Session{}, errdefs.Wrap(errdefs.ReasonOf(err), err, "nothing was copied")
	}
	at, err := s.Await(ctx)
	if err != nil {
		return driver.Session{}, err
	}
	return l.Memory.Copy(ctx, s.Durable(), at.durable(), to)
}

// checkRestoresCopies fails if a worker of p would restore a copy without its hooks' data, unless the knobs waive saves.
func (l *Lifecycle) checkRestoresCopies(p *pool.Pool) error {
	if l.waivesSaves {
		return nil
	}
	for m := range l.membersOf(l.pools.Workers(p.Name())) {
		if m.Pool().Hooked(m, driver.HookRestore) && dropsSavedOfCopies(m) {
			e := errdefs.New(errdefs.Conflict, "the SDK of worker %s is too old to give a copy what on_session_save returns; nothing was copied", m.ID())
			e.Hint = "reload the workers with `snakepit reload`; if their environment has its own SDK, run `snakepit install-sdk` first"
			return e
		}
	}
	return nil
}
