package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// CloseIdleSession ends a session that has had no call for the time idle, and reports whether it has ended. The session's
// owner decides, and lets no call in between. The session's companions stay. It's for the doors of this module.
//
// Errors: those of CloseSession.
func (h *Host) CloseIdleSession(ctx context.Context, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	end := ownerRequest{session: id}
	end.here = func(ctx context.Context, id driver.SessionID) (err error) {
		hasEnded, err = h.sessions.EndIfIdle(ctx, id, idle)
		return err
	}
	end.there = func(ctx context.Context, node string, id driver.SessionID) (err error) {
		hasEnded, err = h.routes.peers.CloseIdleSession(ctx, node, id, idle)
		return err
	}
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	if err := h.askOwner(ctx, end); err != nil || !hasEnded {
		return false, err
	}
	return true, h.endJobs(ctx, id, nil)
}
