package sessions

import (
	"context"
	"math"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// notePoolless starts the expiry timer of a session whose pool this host lacks. Such a session has no entry, since no call
// can use it.
func (t *Table) notePoolless(record driver.Session) {
	t.poollessSince.LoadOrStore(record.ID, time.Now())
	t.expirePoollessAfter(record.ID, t.termsOf(record).TTL)
}

func (t *Table) forgetPoolless(id driver.SessionID) {
	t.poollessSince.Delete(id)
	v, _ := t.poolless.LoadAndDelete(id)
	if timer, isNoted := v.(*time.Timer); isNoted {
		timer.Stop()
	}
}

// expirePoollessAfter passes a session whose pool this host lacks to Sweep after the given time.
func (t *Table) expirePoollessAfter(id driver.SessionID, wait time.Duration) {
	// The timer is armed only after it's stored, so that it can't fire first.
	timer := time.AfterFunc(math.MaxInt64, func() { t.overdue.poolless.add(id) })
	if _, isNoted := t.poolless.LoadOrStore(id, timer); isNoted || t.overdue.isOver.Load() {
		timer.Stop()
		return
	}
	timer.Reset(wait)
}

// expirePoolless ends, for Sweep, an expired session whose pool this host lacks.
func (t *Table) expirePoolless(ctx context.Context, id driver.SessionID) {
	const retryAfter = 10 * time.Second
	if _, isNoted := t.poolless.LoadAndDelete(id); isNoted && !t.addAsExpired(ctx, id) {
		t.expirePoollessAfter(id, retryAfter)
	}
}

// addAsExpired adds an expired entry for a session whose pool this host still lacks, so that calls with the session's id
// wait until the session has ended. It returns false if the caller must try again later.
func (t *Table) addAsExpired(ctx context.Context, id driver.SessionID) bool {
	record, err := t.registry.Session(ctx, id)
	switch {
	case err != nil:
		reason := errdefs.ReasonOf(err)
		return reason == errdefs.SessionNotFound || reason == errdefs.SessionExpired
	case t.OwnsElsewhere(record.Owner), t.engine.Pool(record.Pool) != nil:
		return true
	case t.mayExpire(record) != nil:
		return false
	}
	ttl := t.TTLOf(ctx, record)
	if ttl == 0 {
		return true
	}
	t.poollessSince.Delete(id)
	// The pool is a placeholder, and never runs.
	s := newEntry(t, id, pool.New(pool.Config{Name: record.Pool, SessionTTL: ttl}, pool.Env{Log: t.log}))
	s.record = record
	// Backdate the entry, or a failed expiry would be retried only after another full time to live.
	s.lastUse = time.Now().Add(-ttl)
	s.note(eventExpired)
	if _, loaded := t.byID.LoadOrStore(id, s); !loaded {
		t.live.Add(1)
		s.checkOverdue()
	}
	return true
}

// useOfPoolless is UseOf for a session whose pool this host lacks. It has had no call since this host found that.
func (t *Table) useOfPoolless(ctx context.Context, id driver.SessionID) (driver.SessionUse, error) {
	v, _ := t.poollessSince.Load(id)
	since, isNoted := v.(time.Time)
	record, err := t.registry.Session(ctx, id)
	if !isNoted || err != nil || t.OwnsElsewhere(record.Owner) {
		return driver.SessionUse{}, driver.SessionNotFound(id)
	}
	use := driver.SessionUse{UsedAt: since}
	if ttl := t.TTLOf(ctx, record); ttl > 0 {
		use.ExpiresAt = since.Add(ttl)
	}
	if c := t.lastCalls.unownedOf(record); c != nil {
		use.UsedAt = c.At
	}
	return use, nil
}
