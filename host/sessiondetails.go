package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// useWait is how long another node may take to say how its session is used.
const useWait = 2 * time.Second

// SessionDetails is the state of one session, with what it's doing and what it keeps.
type SessionDetails struct {
	SessionStatus

	Use   *driver.SessionUse           // nil: the node that owns the session doesn't answer
	State map[string]driver.StateValue // the small state that the registry keeps; not to be changed
}

// SessionDetails returns one session. If another node owns the session, it asks that node, and
// blocks for two seconds at most. Errors: session_not_found; session_expired; those of the
// registry.
func (h *Host) SessionDetails(ctx context.Context, id driver.SessionID) (SessionDetails, error) {
	record, err := h.cfg.Registry.Session(ctx, id)
	if err != nil {
		return SessionDetails{}, err
	}
	d := SessionDetails{SessionStatus: h.sessionStatus(ctx, record)}
	if d.State, err = h.cfg.Registry.State(ctx, id); err != nil {
		return SessionDetails{}, err
	}
	use, err := h.useOf(ctx, d.SessionStatus)
	if err != nil {
		h.log.Debug("how a session is used isn't known", "session", id, "node", d.Node, "error", err)
		d.TTL = h.sessions.TTLOf(ctx, record)
		return d, nil
	}
	d.Use, d.ExpiresAt, d.TTL = &use, use.ExpiresAt, 0
	if !use.ExpiresAt.IsZero() {
		d.TTL = h.sessions.TTLWithoutData(ctx, record)
	}
	return d, nil
}

// useOf asks the node that owns a session how it's used.
func (h *Host) useOf(ctx context.Context, s SessionStatus) (driver.SessionUse, error) {
	if !s.Away {
		return h.sessions.UseOf(ctx, s.ID)
	}
	ctx, cancel := context.WithTimeout(ctx, useWait)
	defer cancel()
	return h.routes.peers.SessionUse(ctx, s.Node, s.ID)
}
