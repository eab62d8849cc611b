package sessions

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A session is unsaved if it has left its worker in a planned way, but without its save hook's result. It gets no new
// home until someone accepts that loss. The mark is driver.UnsavedKey in its state, so copies and backups have it too.

const (
	// markWait bounds the writes of one markUnsaved. They go on after the caller's context has ended.
	markWait = 5 * time.Second
	// marksAtOnce is how many of those writes are under way together.
	marksAtOnce = 64
)

// AcceptLoss lets an unsaved session of any node go on: its restore hook gets no bytes. It reports whether the session
// was unsaved. Errors: session_not_found; session_expired; those of a write to the registry.
func (l *Lifecycle) AcceptLoss(ctx context.Context, id driver.SessionID) (wasUnsaved bool, _ error) {
	record, err := l.registry.Session(ctx, id)
	if err != nil {
		return false, err
	}
	return l.clearUnsaved(ctx, record)
}

func (t *Table) clearUnsaved(ctx context.Context, record driver.Session) (wasUnsaved bool, _ error) {
	if is, err := t.IsUnsaved(ctx, record.ID); !is {
		return false, err
	}
	_, err := t.registry.SetState(ctx, record.ID, record.Epoch, driver.StateChange{Key: driver.UnsavedKey, Delete: true})
	return true, err
}

// IsUnsaved reports whether a session of any node has the mark. Errors: those of a read of the registry.
func (t *Table) IsUnsaved(ctx context.Context, id driver.SessionID) (bool, error) {
	state, err := t.registry.State(ctx, id)
	_, is := state[driver.UnsavedKey]
	return is, err
}

// refuseUnsaved fails if m would restore an unsaved session. A session that only wakes for its close hook may do so.
// If the knobs waive saves, refuseUnsaved accepts the loss instead, whichever host or backup has set the mark.
func (t *Turn) refuseUnsaved(ctx context.Context, m *pool.Member) error {
	if t.holding == borrowed || !m.HasHook(driver.HookRestore) {
		return nil
	}
	if t.table.waivesSaves {
		_, _ = t.table.clearUnsaved(ctx, t.entry.State().Record) // A mark that stays stops no call on this host.
		return nil
	}
	if is, _ := t.table.IsUnsaved(ctx, t.entry.id); !is { // The write of the new home meets the same error.
		return nil
	}
	const text = "session %q has lost what its hooks keep, because on_session_save failed or couldn't run; the tool hasn't run"
	e := errdefs.New(errdefs.Conflict, text, names.Cut(string(t.entry.id)))
	e.Hint = "close the session, or let it go on without that data: snakepit sessions accept-loss ID"
	return e
}

// withHookData lists the sessions of which m holds data that only the save hook can pass on.
func (l *Lifecycle) withHookData(m *pool.Member) (all []*Entry) {
	if !m.HasHook(driver.HookSave) || !m.HasHook(driver.HookRestore) {
		return nil
	}
	for _, s := range l.AtHome(m) {
		if s.State().dueHook() == "" {
			all = append(all, s)
		}
	}
	return all
}

// markUnsaved records that sessions go on without their save hooks' results, unless the knobs allow that.
func (l *Lifecycle) markUnsaved(ctx context.Context, all ...*Entry) {
	if l.waivesSaves {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markWait)
	defer cancel()
	var writes errgroup.Group
	writes.SetLimit(marksAtOnce)
	for _, s := range all {
		writes.Go(func() error {
			_, err := l.registry.SetState(ctx, s.id, s.State().Record.Epoch, driver.UnsavedMark())
			if err != nil && !isGone(err) {
				l.log.Error("a session's loss can't be recorded, so on_session_restore will get None", "session", s.id, "error", err)
			}
			return nil
		})
	}
	_ = writes.Wait() // None fails.
}

// expectSaves notes the sessions whose save hooks are due, because their workers are about to end. A hook or a call
// that doesn't stop may end a worker first.
func (l *Lifecycle) expectSaves(workers []poolstatus.Worker) {
	for m := range l.membersOf(workers) {
		if !m.Pool().Hooked(m, driver.HookSave) {
			continue
		}
		for _, s := range l.withHookData(m) {
			l.dueSaves.Store(s, m)
		}
	}
}

// markMissedSaves marks the sessions of expectSaves whose hooks haven't run since their last calls. It looks at one pool,
// or at all if p is nil.
func (l *Lifecycle) markMissedSaves(ctx context.Context, p *pool.Pool) {
	var missed []*Entry
	for key, value := range l.dueSaves.Range {
		s, _ := key.(*Entry)
		home, _ := value.(*pool.Member)
		if p != nil && home.Pool() != p {
			continue
		}
		l.dueSaves.Delete(s)
		if s.State().IsAt(home) && !s.hasSavedForStop() {
			missed = append(missed, s)
		}
	}
	l.markUnsaved(ctx, missed...)
}
