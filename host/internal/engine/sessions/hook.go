package sessions

import (
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Hook is one run of an adapter's session hook on the session's home.
type Hook struct {
	Name    string // driver.HookOpen, HookRestore, HookSave or HookClose, or stopHook or loadHook
	Session driver.SessionID
	Epoch   uint64
	Local   bool   // the session never leaves its node, so the hook may run without a lease
	Payload []byte // a msgpack map
}

// Call returns the invocation that runs the hook, with the given call id and the deadline of ctx.
func (h Hook) Call(ctx context.Context, id string) driver.Invocation {
	inv := driver.Invocation{ID: id, Tool: h.Name, Payload: h.Payload, Session: h.Session, Epoch: h.Epoch, Local: h.Local, Identity: identity.Host}
	inv.Deadline, _ = ctx.Deadline()
	return inv
}

// HookDue reports whether a hook must run before the call on its worker.
func (t *Turn) HookDue() bool { return t != nil && t.dueHook != "" }

// HasOpened reports whether the adapter's open hook has succeeded in this turn.
func (t *Turn) HasOpened() bool { return t != nil && t.hasOpened }

// RunHook calls run for the open or restore hook, if one is due before the call, and returns once the call may start. The
// hook uses the call's slot and id, so that state tools find the session through the same grant. If the hook fails, its
// error becomes the call's error, and the call itself hasn't run.
//
// In a concurrent session, one call runs the hook and the others wait for it. If run returns an error while the hook is
// still running, run must set running, and call over once the hook has ended.
func (t *Turn) RunHook(ctx context.Context, g *pool.Grant, run func(h Hook, over func()) (running bool, err error)) error {
	for t.dueHook != "" {
		done, wait := t.entry.lockHome(g)
		if done == nil {
			if err := t.awaitHook(ctx, g, wait); err != nil {
				return err
			}
			continue
		}
		err := t.checkHook(g) // the call that held the lock before may have run the hook
		running := false
		if err == nil && t.dueHook != "" {
			running, err = t.runDue(ctx, g, done, run)
		}
		if running {
			return err
		}
		done()
		if err != nil {
			return err
		}
	}
	return nil
}

// runDue runs the hook that is due, if the worker's adapter has it.
func (t *Turn) runDue(ctx context.Context, g *pool.Grant, done func(), run func(Hook, func()) (bool, error)) (running bool, err error) {
	if t.takesDueHook(g.Member()) {
		payload, err := t.hookPayload(ctx)
		if err != nil {
			return false, err
		}
		h := Hook{Name: t.dueHook, Session: t.entry.id, Epoch: t.epoch, Local: t.local, Payload: payload}
		if running, err = run(h, done); err != nil || running {
			return running, err
		}
		t.hasOpened = h.Name == driver.HookOpen
	}
	t.hookDone()
	return false, nil
}

// SaveHook returns the save hook to run before a planned move, and the home to run it on. home is nil if no hook is to
// run. In that case kept has the bytes to pass on instead: those that an earlier home saved and no home has restored yet,
// or nil.
func (s *Entry) SaveHook(at State) (h Hook, home *pool.Member, kept []byte) {
	switch {
	case at.dueHook() != "":
		return h, nil, s.Saved()
	case !s.pool.Hooked(at.home, driver.HookSave):
		return h, nil, nil
	}
	payload := emptyMap()
	switch {
	case at.homeIs == homeAwaitsLoad:
		const isInherited = true
		payload = flag("inherited", isInherited)
	case at.takenOverAt != 0 && tracksSessions(at.home):
		payload, _ = msgpack.Marshal(map[string]uint64{"taken_over": at.takenOverAt}) // It can't fail.
	}
	return Hook{Name: driver.HookSave, Session: s.id, Epoch: at.Record.Epoch, Payload: payload}, at.home, nil
}

// awaitHook waits until another call of the session has run the open or restore hook. It fails at once if this call is
// nested in that hook.
func (t *Turn) awaitHook(ctx context.Context, g *pool.Grant, wait <-chan struct{}) error {
	if t.entry.homeLockedWithin(g.Lineage()) {
		return pool.OwnAncestor()
	}
	select {
	case <-wait:
		return t.checkHook(g)
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while another call of its session ran a hook")
	}
}

// checkHook reads which hook is due now. It fails when the worker isn't the session's home
// any more.
func (t *Turn) checkHook(g *pool.Grant) error {
	s := t.entry
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkPhase(); err != nil {
		return err
	}
	if s.home != g.Member() {
		return ErrHomeChanged
	}
	t.readDueHook()
	return nil
}

// hookPayload is the argument of the hook that is due.
func (t *Turn) hookPayload(ctx context.Context) ([]byte, error) {
	if t.dueHook != driver.HookRestore {
		return emptyMap(), nil
	}
	in := struct {
		State     map[string][]byte `msgpack:"state"`
		Saved     []byte            `msgpack:"saved"` // nil: nothing was saved
		TakenOver uint64            `msgpack:"taken_over,omitempty"`
	}{map[string][]byte{}, t.entry.Saved(), t.takenOverAt}
	state, err := t.table.registry.State(ctx, t.entry.id)
	if err != nil {
		return nil, err
	}
	for key, value := range driver.StateForTools(state) {
		in.State[key] = value.Bytes
	}
	return msgpack.Marshal(in)
}

// hookDone records that no open or restore hook is due at the session's home any more, and drops the saved bytes.
func (t *Turn) hookDone() {
	s := t.entry
	s.mu.Lock()
	defer s.mu.Unlock()
	s.transition(eventHookRan)
	s.dropSaved()
	t.dueHook = ""
}

// setSaved keeps the result of an earlier home's save hook for the restore hook. A nil result changes nothing. setSaved
// returns false, and keeps nothing, if the saved bytes of all sessions would exceed maxSavedBytes. The limit is needed
// because an unused session may keep its bytes for a long time.
func (s *Entry) setSaved(saved []byte) (kept bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.setSavedLocked(saved)
}

// setSavedLocked is setSaved for a caller that holds the session's mutex. A closed or moved entry keeps nothing, because
// the bytes would never be dropped.
func (s *Entry) setSavedLocked(saved []byte) (kept bool) {
	if saved == nil || s.phase == phaseClosed || s.phase == phaseMoved {
		return true
	}
	s.dropSaved()
	if s.table.keptBytes.Add(int64(len(saved))) > maxSavedBytes {
		s.table.keptBytes.Add(-int64(len(saved)))
		return false
	}
	s.saved = saved
	return true
}

// dropSaved forgets the saved bytes. The session's mutex is held.
func (s *Entry) dropSaved() {
	s.table.keptBytes.Add(-int64(len(s.saved)))
	s.saved = nil
}

// ForgetSaved drops the save hook's result. The caller calls it once a checkpoint of the session's memory includes that
// result.
func (s *Entry) ForgetSaved() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropSaved()
}

// Saved returns the result of an earlier home's save hook. It returns nil if nothing was saved, or once the restore hook
// has run.
func (s *Entry) Saved() []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.saved
}

// emptyMap is an empty msgpack map.
func emptyMap() []byte { return []byte{0x80} }

// flag is a msgpack map with one boolean.
func flag(name string, value bool) []byte {
	payload, _ := msgpack.Marshal(map[string]bool{name: value}) // It can't fail.
	return payload
}
