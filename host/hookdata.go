package host

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// AcceptSessionLoss lets a session go on whose calls fail because it has left its worker without its save hook's result.
// It reports whether the session had such a loss. Errors: session_not_found; session_expired; those of a write to the
// registry.
func (h *Host) AcceptSessionLoss(ctx context.Context, id driver.SessionID) (hadLoss bool, err error) {
	if err := driver.ValidateSessionID(id); err != nil {
		return false, err
	}
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	if h.routes != nil {
		err = h.sessions.AwaitCurrentRegistry(ctx)
	}
	if err == nil {
		hadLoss, err = h.sessions.AcceptLoss(ctx, id)
	}
	return hadLoss, h.sessions.At(err, id)
}

// SaveForBackup is a checkpoint.SaveHookFunc for the sessions of all nodes. It's for the backups of this module.
func (h *Host) SaveForBackup(ctx context.Context, of checkpoint.Row) (saved checkpoint.Record, err error) {
	if !h.mayHaveSaveHook(of.Pool) {
		return saved, nil
	}
	here := func(ctx context.Context, id driver.SessionID) (err error) {
		saved, err = h.sessions.SaveForBackup(ctx, id)
		return err
	}
	r := h.routes
	if r == nil {
		err = here(ctx, of.Session)
		return saved, err
	}
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	q := ownerRequest{session: of.Session, here: here, there: func(ctx context.Context, node string, id driver.SessionID) (err error) {
		saved, err = r.peers.SaveSession(ctx, node, id)
		if errdefs.ReasonOf(err) == errdefs.Unimplemented {
			return errdefs.New(errdefs.VersionMismatch, "its node runs a version that can't run on_session_save for a backup")
		}
		return err
	}}
	err = r.search(ctx, of.Session, new(tries), func() (string, error) { return r.tryAtOwner(ctx, q) }, unlessOwnerChanged)
	return saved, err
}

// mayHaveSaveHook reports true for a pool whose adapter this node doesn't know.
func (h *Host) mayHaveSaveHook(pool string) bool {
	for _, p := range h.pools.All() {
		if tools := p.Tools(); p.Name() == pool && tools != nil {
			return tools.HasSaveHook()
		}
	}
	return true
}

// SaveSession is [Host.SaveForBackup] for a session of this node, on behalf of another node.
//
// Errors: session_moved when this node isn't its owner; fenced when it has no lease; those of the hook and of a checkpoint.
func (p *Peer) SaveSession(ctx context.Context, id driver.SessionID) (saved checkpoint.Record, _ error) {
	err := p.host.sessions.AsOwner(ctx, id, func(ctx context.Context, id driver.SessionID) (err error) {
		saved, err = p.host.sessions.SaveForBackup(ctx, id)
		return err
	})
	return saved, err
}
