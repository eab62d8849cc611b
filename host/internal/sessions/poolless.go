package sessions

import (
	"context"
	"math"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// notePoolless begins the time to live of a session whose pool this host lacks. Such a session has no
// entry, since no call can use it.
func (t *Table) notePoolless(record driver.Session) {
	if record.TTL > 0 {
		t.expirePoollessAfter(record.ID, record.TTL)
	}
}

func (t *Table) forgetPoolless(id driver.SessionID) {
	v, _ := t.poolless.LoadAndDelete(id)
	if timer, isNoted := v.(*time.Timer); isNoted {
		timer.Stop()
	}
}

// expirePoollessAfter passes a session whose pool this host lacks to Sweep after the given time.
func (t *Table) expirePoollessAfter(id driver.SessionID, wait time.Duration) {
	timer := time.AfterFunc(math.MaxInt64, func() { t.overdue.poolless.add(id) }) // It's stored before it may fire.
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
	s.lastUse = time.Now().Add(-record.TTL) // Otherwise a failed end would be tried again only after a further time to live.
	s.note(eventExpired)
	if _, loaded := t.byID.LoadOrStore(id, s); !loaded {
		t.live.Add(1)
		s.checkOverdue()
	}
	return true
}
