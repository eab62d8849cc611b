package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// notePoolless begins the time to live of a session whose pool this host lacks. Such a session has no
// entry, since no call can use it.
func (t *Table) notePoolless(record driver.Session) {
	if record.TTL > 0 {
		t.poolless.LoadOrStore(record.ID, time.Now().Add(record.TTL))
	}
}

// expirePoolless passes at most sweepBatch of those sessions to the sweep.
func (t *Table) expirePoolless(ctx context.Context, now time.Time) {
	left := sweepBatch
	t.poolless.Range(func(k, v any) bool {
		id, _ := k.(driver.SessionID)
		if due, _ := v.(time.Time); now.After(due) {
			left--
			if t.addAsExpired(ctx, id) {
				t.poolless.CompareAndDelete(k, v)
			}
		}
		return left > 0 && ctx.Err() == nil
	})
}

// addAsExpired gives a session that still lacks its pool an expired entry, so that calls under its id
// wait for its end. It reports false if that has to be tried again.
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
	s := newEntry(t, id, pool.New(pool.Config{Name: record.Pool}, pool.Env{Log: t.log})) // That pool never runs.
	s.record = record
	s.note(eventExpired)
	if _, loaded := t.byID.LoadOrStore(id, s); !loaded {
		t.count.Add(1)
	}
	return true
}
