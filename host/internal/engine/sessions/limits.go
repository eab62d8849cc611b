package sessions

import (
	"context"
	"fmt"

	"github.com/snakepit-go/snakepit/host/internal/engine/tokenshare"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// warnAt is the part of a limit from which the status warns.
const warnAt = 0.8

const closeHint = "close sessions, as with `snakepit sessions close --idle 30d` or by setting session_ttl"

// perToken returns how many sessions one token or JWT subject may have.
func (t *Table) perToken() int64 { return max(int64(t.sharePerToken*float64(t.max)), 1) }

func (t *Table) countSessions(_ context.Context, add func(driver.SessionID, int64)) {
	for id := range t.registry.SessionIDs() {
		add(id, 1)
	}
}

// reserveShare fails with session_quota if a new session would exceed the share of the caller that opens it. Otherwise
// the caller calls done once the registry has answered.
func (t *Table) reserveShare(ctx context.Context, id driver.SessionID, caller string) (done func(), err error) {
	if tokenshare.OwnerOf(id, caller) == "" || t.sharePerToken >= 1 {
		return func() {}, nil
	}
	done, ok := t.byOwner.Reserve(ctx, id, 0, 1, t.perToken())
	if !ok {
		e := errdefs.New(errdefs.SessionQuota, "%s has %d sessions already, which is its share of max_sessions", caller, t.perToken())
		e.Hint = closeHint + ", or raise max_sessions or session_share_per_token"
		return nil, e
	}
	return done, nil
}

type copierKey struct{}

// ByCaller returns a context for a copy that counts against the share of a token or JWT subject.
func ByCaller(ctx context.Context, caller string) context.Context {
	return context.WithValue(ctx, copierKey{}, caller)
}

// ReserveCopy is reserveShare for a copy with the id to, whose caller ByCaller has named.
func (l *Lifecycle) ReserveCopy(ctx context.Context, to driver.SessionID) (done func(), err error) {
	caller, _ := ctx.Value(copierKey{}).(string)
	return l.reserveShare(ctx, to, caller)
}

// Fullness says how near the sessions are to a limit, or the sessions of one token to their share of it.
type Fullness struct {
	Ratio   float64 // the larger of the two; 1: the next request is refused
	Warning string  // what to do; empty below four fifths
}

// CountFullness returns the Fullness of max_sessions. In a cluster it counts the sessions of all nodes.
func (l *Lifecycle) CountFullness(ctx context.Context) Fullness {
	owner, own, all := l.byOwner.Largest(ctx)
	open := max(int64(all)-l.overdue.count.Load(), 0)
	whole := fullness(open, l.max, "%d of the %d sessions that max_sessions allows are open: "+closeHint+", or raise max_sessions")
	part := fullness(own, l.perToken(), "%d of the %d sessions that one token may have are open: "+closeHint+", or raise max_sessions or session_share_per_token")
	return fuller(whole, part, owner)
}

// StoreFullness returns the Fullness of max_memory_store on this node.
func (l *Lifecycle) StoreFullness(ctx context.Context) Fullness {
	use := l.Memory.StoreUse(ctx)
	whole := fullness(use.Bytes, use.Limit, "checkpoints take %d of the %d bytes that max_memory_store allows: "+closeHint+", or raise max_memory_store")
	part := fullness(use.OwnerBytes, use.OwnerLimit, "checkpoints take %d of the %d bytes that one token may have: "+closeHint+", or raise max_memory_store or session_share_per_token")
	return fuller(whole, part, use.Owner)
}

func fullness(used, limit int64, warning string) Fullness {
	if limit <= 0 {
		return Fullness{}
	}
	f := Fullness{Ratio: float64(used) / float64(limit)}
	if f.Ratio >= warnAt {
		f.Warning = fmt.Sprintf(warning, used, limit)
	}
	return f
}

func fuller(whole, part Fullness, owner string) Fullness {
	if whole.Ratio >= part.Ratio {
		return whole
	}
	if part.Warning != "" {
		part.Warning = "for " + owner + ", " + part.Warning
	}
	return part
}
