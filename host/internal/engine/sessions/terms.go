package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
)

// Terms say when an idle session is deleted.
type Terms struct {
	TTL       time.Duration // zero: never
	KeepsData bool          // a session with data outlasts TTL
}

// For returns a pool's terms as they hold for one session. The session of an MCP client's connection doesn't keep its
// data, since no later connection can reach it.
func (t Terms) For(id driver.SessionID) Terms {
	t.KeepsData = t.KeepsData && !toolhints.IsNamedForConnection(string(id))
	return t
}

// WithData returns after how long without a call a session with data is deleted, or zero if it isn't.
func (t Terms) WithData() time.Duration {
	if t.KeepsData {
		return 0
	}
	return t.TTL
}

// RecordedTerms returns a session's terms for a node that lacks its pool. A new record has the result of WithData. The
// default in a record doesn't show that anyone has asked for it.
func RecordedTerms(record driver.Session) Terms {
	switch record.TTL { //nolint:exhaustive // A duration is no enum.
	case 0:
		return Terms{TTL: defaults.SessionTTL, KeepsData: true}
	case defaults.SessionTTL:
		return Terms{TTL: record.TTL, KeepsData: true}.For(record.ID)
	}
	return Terms{TTL: record.TTL}
}

// termsIn returns the current terms of a session in a pool.
func termsIn(p *pool.Pool, id driver.SessionID) Terms {
	cfg := p.Config()
	return Terms{TTL: cfg.SessionTTL, KeepsData: cfg.KeepsData}.For(id)
}

func (t *Table) termsOf(record driver.Session) Terms {
	if p := t.engine.Pool(record.Pool); p != nil {
		return termsIn(p, record.ID)
	}
	return RecordedTerms(record)
}

// TTLOf returns after how long without a call a session of any node is deleted, or zero if it stays. A session counts as
// having data if a save hook may give any, or if ctx ends before the store of jobs has answered.
func (t *Table) TTLOf(ctx context.Context, record driver.Session) time.Duration {
	return t.ttlUnless(ctx, record, t.hasData)
}

// TTLWithoutData is TTLOf for a session that is known to have no data. It asks no store.
func (t *Table) TTLWithoutData(ctx context.Context, record driver.Session) time.Duration {
	return t.ttlUnless(ctx, record, func(context.Context, driver.SessionID) bool { return false })
}

// ttlUnless is TTLOf with the given test for data.
func (t *Table) ttlUnless(ctx context.Context, record driver.Session, hasData func(context.Context, driver.SessionID) bool) time.Duration {
	if t.engine.Pool(record.Pool) == nil && t.OwnsElsewhere(record.Owner) && record.TTL == 0 {
		return 0 // Only the owner knows its pool's knobs.
	}
	terms, s := t.termsOf(record), t.Find(record.ID)
	if terms.KeepsData && ((s != nil && s.mayGiveSaved()) || hasData(ctx, record.ID)) {
		return 0
	}
	return terms.TTL
}
