package sessions

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lastCall records when a session was last used under an earlier host. It's ignored if the session's record has changed
// since then.
type lastCall struct {
	ID       driver.SessionID `msgpack:"id"`
	Epoch    uint64           `msgpack:"epoch"`
	OpenedAt time.Time        `msgpack:"opened"`
	At       time.Time        `msgpack:"at"`

	due time.Time // when the time to live ends, counted from At
}

func (c *lastCall) isOf(r driver.Session) bool {
	return c != nil && c.Epoch == r.Epoch && c.OpenedAt.Equal(r.OpenedAt)
}

// lastCalls holds the time of each session's last call under the previous host. A restart gives each session a full time
// to live again, so these times matter only to operators, and when MakeRoom needs room. host/assembly/lastcalls.go ties the
// file with these times to the next Raft term, so that only the very next start uses the file.
type lastCalls struct {
	unowned sync.Map // SessionID to *lastCall, until Own finds the session's pool

	mu        sync.Mutex  // guards all below; only MakeRoom takes it, so a refused call waits here while another makes room
	byDue     []*lastCall // the entries that MakeRoom hasn't checked yet, sorted by due
	expiredAt time.Time   // when MakeRoom last processed an entry of byDue
}

func (l *lastCalls) unownedOf(r driver.Session) *lastCall {
	v, _ := l.unowned.Load(r.ID)
	if c, _ := v.(*lastCall); c.isOf(r) {
		return c
	}
	return nil
}

// earlierUse records when an entry's session was last used under an earlier host. It's valid only while Entry.lastUse
// equals ownedAt, which means that this host hasn't used the session yet.
type earlierUse struct{ at, ownedAt time.Time }

// inheritUse stores in the entry when the session was last called under the previous host. A nil c changes nothing.
// inheritUse is called before the entry is added to the table.
func (s *Entry) inheritUse(c *lastCall) {
	if c != nil {
		s.lastUse = s.lastUse.Add(-time.Nanosecond) // So any call changes lastUse, even within the same clock tick.
		s.earlier = &earlierUse{at: c.At, ownedAt: s.lastUse}
	}
}

// lastCallAt is when the session was used last, under this host or an earlier one.
func (s *Entry) lastCallAt(now time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.holders > 0 {
		return now
	}
	return s.lastCallLocked()
}

// LastCallOf returns driver.SessionUse.UsedAt of a session, or the zero time if this node doesn't have the session.
func (l *Lifecycle) LastCallOf(id driver.SessionID) time.Time {
	s := l.Find(id)
	if s == nil {
		return time.Time{}
	}
	return s.lastCallAt(time.Now())
}

// lastCallLocked is lastCallAt for a session whose turn is free. The session's mutex is held.
func (s *Entry) lastCallLocked() time.Time {
	if s.earlier != nil && s.earlier.ownedAt.Equal(s.lastUse) {
		return s.earlier.at
	}
	return s.client.lastHeard(s.lastUse)
}

// backdate makes the session's time to live count from its last call under an earlier host, unless this host has used the
// session.
func (s *Entry) backdate() {
	s.mu.Lock()
	isUnused := s.earlier != nil && s.earlier.ownedAt.Equal(s.lastUse)
	if isUnused {
		s.lastUse = s.earlier.at
	}
	isUnchecked := isUnused && s.timer != nil && s.timer.Stop() // Otherwise Sweep has the session already.
	s.mu.Unlock()
	if isUnchecked {
		s.checkOverdue()
	}
}

// ExportLastCalls encodes when each session was last used, for the next host. It's called after all calls have ended. It
// returns nil if there are no sessions.
func (l *Lifecycle) ExportLastCalls(ctx context.Context) ([]byte, error) {
	records, err := l.registry.Sessions(ctx)
	if err != nil || len(records) == 0 {
		return nil, err
	}
	now := time.Now()
	all := make([]lastCall, len(records))
	for i, r := range records {
		at := now
		if s := l.Find(r.ID); s != nil && !l.resumed.Has(r.ID) {
			at = s.lastCallAt(now)
		} else if c := l.lastCalls.unownedOf(r); c != nil {
			at = c.At
		}
		all[i] = lastCall{ID: r.ID, Epoch: r.Epoch, OpenedAt: r.OpenedAt, At: onClockOf(now, at)}
	}
	return msgpack.Marshal(all)
}

// ImportLastCalls loads the data from the previous host's ExportLastCalls. It must be called before any session is in the
// table.
func (l *Lifecycle) ImportLastCalls(ctx context.Context, data []byte) error {
	var all []lastCall
	if err := msgpack.Unmarshal(data, &all); err != nil {
		return fmt.Errorf("decode the last calls: %w", err)
	}
	now := time.Now()
	for _, c := range all {
		r, err := l.registry.Session(ctx, c.ID)
		if err != nil || !c.isOf(r) {
			continue
		}
		c.At = onClockOf(now, c.At)
		l.lastCalls.unowned.Store(c.ID, &c)
		if ttl := l.ttlUnless(ctx, r, l.hasStoredData); ttl > 0 { // The store of jobs isn't open yet.
			c.due = c.At.Add(ttl + l.cfg.ResumeWait) // A call may have kept running for up to ResumeWait after its host ended.
			l.lastCalls.byDue = append(l.lastCalls.byDue, &c)
		}
	}
	slices.SortFunc(l.lastCalls.byDue, func(a, b *lastCall) int { return a.due.Compare(b.due) })
	return nil
}

// onClockOf rebases a stored wall-clock time on now's monotonic clock, so later clock changes don't alter its age. A
// future time becomes now. If the wall clock was set back between two hosts, a session seems less idle than it is.
func onClockOf(now, past time.Time) time.Time { return now.Add(-max(now.Sub(past), 0)) }

// MakeRoom tries to free room after a request was refused with session_quota. It expires the sessions that have been
// unused for their time to live, including idle time before restarts. It reports whether the request, which started at
// began, should be retried.
func (l *Lifecycle) MakeRoom(ctx context.Context, refusal error, began time.Time) bool {
	if errdefs.ReasonOf(refusal) != errdefs.SessionQuota || errdefs.MayHaveRun(refusal) {
		return false
	}
	calls := &l.lastCalls
	calls.mu.Lock()
	defer calls.mu.Unlock()
	for now := time.Now(); len(calls.byDue) > 0 && now.After(calls.byDue[0].due); {
		l.expireIfUnused(context.WithoutCancel(ctx), calls.byDue[0].ID)
		calls.byDue, calls.expiredAt = calls.byDue[1:], time.Now()
	}
	return !calls.expiredAt.Before(began)
}

func (t *Table) expireIfUnused(ctx context.Context, id driver.SessionID) {
	if s := t.Find(id); s != nil {
		if !t.resumed.Has(id) {
			s.backdate()
		}
		return
	}
	if r, err := t.registry.Session(ctx, id); err == nil && t.lastCalls.unownedOf(r) != nil {
		t.addAsExpired(ctx, id) // If this fails, the session still expires by its own timer.
	}
}
