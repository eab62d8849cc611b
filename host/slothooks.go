package host

import (
	"context"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// slotHooks runs hooks of a session, one after the other, in one slot of its home. The caller
// has the session's turn alone, and calls release at the end.
type slotHooks struct {
	host    *Host
	session *sessions.Entry
	call    *Call
	slot    *pool.Grant // nil: a hook didn't end in time, and its slot is free once it has ended

	admission admission
}

// run runs a hook and returns its result. A hook that takes longer than most is cancelled; if
// it doesn't stop, its worker is killed. run returns when the hook has ended, or when its
// process should have ended, since a process that hangs in the kernel outlives its kill. No other
// hook can be run after a hook that was cancelled.
func (r *slotHooks) run(ctx context.Context, hook sessions.Hook, most time.Duration) ([]byte, error) {
	r.host.memory.BeginLastHook(r.session)
	slot := r.slot
	if err := r.host.gate.enter(r.admission); err != nil {
		return nil, err
	}
	if err := r.session.AddHook(slot); err != nil {
		r.host.gate.leave()
		return nil, err
	}
	slot.BindSession(hook.Epoch, hook.Local)
	bounded, cancel := context.WithTimeout(ctx, most)
	defer cancel()
	result, a, err := r.call.hookInSlot(bounded, nil, slot, hook)
	if a == nil {
		r.session.RemoveHook(slot)
		r.host.gate.leave()
		return result, err
	}
	cancel()
	r.slot = nil
	a.onRelease = func() { r.session.RemoveHook(slot) }
	r.host.awaitEnd(slot.Pool(), r.host.watchHook(bounded, a))
	return nil, err
}

// release frees the slot, unless a hook still has it.
func (r *slotHooks) release() {
	if r.slot != nil {
		r.slot.Release()
	}
}

// decodeSaved reads the result of a save hook, and fails when it's larger than MaxSaved.
func (h *Host) decodeSaved(result []byte) (saved []byte, err error) {
	if err = msgpack.Unmarshal(result, &saved); err != nil {
		return nil, err
	}
	if most := h.cfg.MaxSaved; len(saved) > most {
		return nil, errdefs.New(errdefs.PayloadTooLarge, "%d bytes were saved; at most %d", len(saved), most)
	}
	return saved, nil
}

// hasWritingHooks reports whether the hooks by which a session leaves a worker may write to its memory.
func hasWritingHooks(m *pool.Member) bool { return hasOwnLeavingHook(m) || isCapable(m, capableWrites) }

// hasOwnLeavingHook reports whether a worker's adapter has on_session_save or on_session_close.
func hasOwnLeavingHook(m *pool.Member) bool {
	tools := m.Pool().Tools()
	return m.HasHook(driver.HookSave) || (tools != nil && tools.HasOwnCloseHook())
}

// noteFailedHook gives a session's memory a loss, unless err is nil.
func (h *Host) noteFailedHook(s *sessions.Entry, err error) {
	if err != nil {
		h.memory.NoteMissedHook(s)
	}
}

// noteSkippedHooks gives a loss to the memories of the sessions that a worker still has after its hand-over.
func (h *Host) noteSkippedHooks(m *pool.Member) {
	if hasOwnLeavingHook(m) { // The worker itself knows of resources that haven't ended.
		for _, s := range h.sessions.AtHome(m) {
			h.memory.NoteMissedHook(s)
		}
	}
}

// logStateLost logs that a session goes on without what its home holds of it.
func (h *Host) logStateLost(id driver.SessionID, home driver.WorkerID, why error) {
	h.log.Error("a session moves without what its worker holds of it", "session", id, "worker", home, "error", why)
}
