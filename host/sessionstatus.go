package host

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// SessionStatus is the state of a session.
type SessionStatus struct {
	driver.Session

	Node      string    // the node that owns it
	ExpiresAt time.Time // the time when it expires unless it's used before; zero: never, or not known here
	Away      bool      // another node owns it; only that node knows when it expires
}

// SessionStatuses lists the sessions of one pool, or with an empty name of all pools,
// sorted by id. A call under way counts as a use.
func (h *Host) SessionStatuses(ctx context.Context, pool string) ([]SessionStatus, error) {
	records, err := h.cfg.Registry.Sessions(ctx)
	if err != nil {
		return nil, err
	}
	list := []SessionStatus{}
	now := time.Now()
	for _, r := range records {
		if pool == "" || pool == r.Pool {
			list = append(list, h.sessionStatus(r, now))
		}
	}
	return list, nil
}

func (h *Host) sessionStatus(r driver.Session, now time.Time) SessionStatus {
	s := SessionStatus{Session: r, Node: cmp.Or(r.Owner.Node, h.cfg.Node), Away: h.sessions.OwnsElsewhere(r.Owner)}
	if !s.Away {
		s.ExpiresAt = h.sessions.Find(r.ID).ExpiresAt(now)
	}
	return s
}
