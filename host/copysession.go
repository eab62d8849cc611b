package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CopySession opens the session to with the settings, the state, the memory and the hooks' data of the session from. The owner
// of from makes the copy, and owns it too. The calls of from that came before are in the copy: CopySession waits
// for them for at most queue_timeout, and blocks until the deadline of ctx in all, or without one for call_timeout.
//
// Errors: session_not_found; session_expired; exists if to is open; conflict for equal ids; invalid_arguments; session_quota; call_cycle
// for a host tool that runs for a call of from; unimplemented or version_mismatch while a node runs an earlier
// version; those of the save hook and of a checkpoint. After an error with may_have_run, the copy may exist.
func (h *Host) CopySession(ctx context.Context, from, to driver.SessionID) error {
	if err := sessions.CheckCopy(ctx, from, to); err != nil {
		return h.sessions.At(err, from)
	}
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	done, err := h.sessions.ReserveCopy(ctx, to)
	if err != nil {
		return h.sessions.At(err, from)
	}
	defer done()
	if h.routes != nil {
		return h.sessions.At(h.routes.copySession(ctx, from, to), from)
	}
	began := time.Now()
	err = h.sessions.CopyWithMemory(ctx, from, to)
	if h.sessions.MakeRoom(ctx, err, began) {
		err = h.sessions.CopyWithMemory(ctx, from, to)
	}
	return h.sessions.At(err, from)
}

// copySession has the owner of a session copy it, and waits while there is no owner. An attempt that may have
// made the copy is the last, because the next would fail with exists.
func (r *routes) copySession(ctx context.Context, from, to driver.SessionID) error {
	if err := r.host.sessions.AwaitCurrentRegistry(ctx); err != nil {
		return err
	}
	q := ownerRequest{
		session: from,
		here: func(ctx context.Context, id driver.SessionID) error {
			return r.host.sessions.CopyWithMemory(ctx, id, to)
		},
		there: func(ctx context.Context, node string, id driver.SessionID) error { return r.copyAt(ctx, node, id, to) },
	}
	try := func() (string, error) { return r.tryAtOwner(ctx, q) }
	return r.search(ctx, from, new(tries), try, func(node string, err error) error {
		if errdefs.MayHaveRun(err) {
			e := *errdefs.Of(err)
			e.Hint = "the copy may exist: copy again, and take the error exists for a success"
			return &e
		}
		return unlessOwnerChanged(node, r.unlessPaused(node, err))
	})
}

// copyAt has another node copy a session.
func (r *routes) copyAt(ctx context.Context, node string, from, to driver.SessionID) error {
	if err := r.peers.CopySession(ctx, node, from, to); err != nil {
		return err
	}
	_ = r.host.sessions.AwaitCurrentRegistry(ctx) // The caller may name the copy here next. The copy exists even if this fails.
	return nil
}
