package sessions

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/tokenshare"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// renewEvery is how often renewConnected checks which MCP clients are still connected.
const renewEvery = time.Minute

// connection identifies the MCP client on standard input that last used a session. When the client's process ends in any
// way, the host drops the client's relay, and only then does the session's time to live start to run.
type connection struct {
	relay  string    // the name of the client's relay; empty: no MCP client on standard input has used the session here
	seenAt time.Time // when renewConnected last saw the client connected
}

// lastHeard returns the time from which a session's time to live runs.
func (c connection) lastHeard(lastUse time.Time) time.Time {
	if c.seenAt.After(lastUse) {
		return c.seenAt
	}
	return lastUse
}

func (s *Entry) noteClient(r *driver.Request, p *pool.Pool) {
	relay, owner := toolhints.ClientRelay(r.Metadata), tokenshare.OwnerOf(s.id, r.Caller)
	if relay == "" && owner == "" {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owner = cmp.Or(owner, s.owner)
	if relay != "" && p.Config().KeepsData {
		s.client.relay = relay
	}
}

// renewConnected keeps the sessions of connected clients from expiring, until ctx ends.
func (l *Lifecycle) renewConnected(ctx context.Context) {
	isConnected := func(relay string) bool { return l.cfg.Offers(relay) || len(l.cfg.Catalog.Named(relay)) > 0 }
	for sleep.For(ctx, renewEvery) {
		l.byID.Range(func(_, v any) bool {
			s, _ := v.(*Entry)
			s.renewIf(isConnected)
			return true
		})
	}
}

func (s *Entry) renewIf(isConnected func(relay string) bool) {
	s.mu.Lock()
	relay := s.client.relay
	s.mu.Unlock()
	if relay == "" || !isConnected(relay) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.client.seenAt = time.Now()
}
