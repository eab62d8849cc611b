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
	if _, isNoted := t.poolless.Load(record.ID); !isNoted && record.TTL > 0 {
		t.expirePoollessAfter(record.ID, record.TTL)
	}
}

func (t *Table) forgetPoolless(id driver.SessionID) {
	v, _ := t.poolless.LoadAndDelete(id)
	if timer, isNoted := v.(*time.Timer); isNoted {
		timer.Stop()
	}
}

// expirePoollessAfter passes such a session to the sweep after a time.
func (t *Table) expirePoollessAfter(id driver.SessionID, wait time.Duration) {
	if t.overdue.isOver.Load() {
		return
	}
	stored := make(chan struct{})
	defer close(stored)
	timer := time.AfterFunc(wait, func() {
		<-stored
		t.poolless.Delete(id)
		ctx, cancel := context.WithTimeout(context.Background(), recheckMost)
		defer cancel()
		if !t.addAsExpired(ctx, id) {
			t.expirePoollessAfter(id, max(min(wait, recheckMost), recheckLeast))
		}
	})
	if _, isNoted := t.poolless.LoadOrStore(id, timer); isNoted {
		timer.Stop()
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
	s.note(eventExpired)
	if _, loaded := t.byID.LoadOrStore(id, s); !loaded {
		t.live.Add(1)
		s.checkOverdue()
	}
	return true
}
