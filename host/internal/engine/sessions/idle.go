package sessions

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// idleness is what the table has found out about a session that keeps its data, after the session was idle for its time
// to live. Such a session expires only once it's known to have no data.
type idleness struct {
	emptySince time.Time // the session's lastUse when it was found to have no data; any call outdates that
	hasData    bool      // it had data at the latest look, so it doesn't count as overdue
	keptAt     time.Time // when the session was last kept; its time to live runs anew from then
}

// restOutcome is the result of giveUpWorker.
type restOutcome int

const (
	isKept    restOutcome = iota
	isEmpty               // the session has no data, and its save hook has given none
	isDelayed             // the session or its home is busy, so the attempt is repeated soon
)

// ttl returns how long the session may be idle; zero: for ever. The session's mutex is held.
func (s *Entry) ttl() time.Duration { return s.pool.Config().SessionTTL }

// keepsData reports whether the session's data outlasts its time to live. The session's mutex is held.
func (s *Entry) keepsData() bool { return termsIn(s.pool, s.id).KeepsData }

// idleSince returns the time from which the session's time to live runs. The session's mutex is held.
func (s *Entry) idleSince() time.Time {
	since := s.client.lastHeard(s.lastUse)
	if s.idle.keptAt.After(since) && s.pool.Config().KeepsData {
		return s.idle.keptAt
	}
	return since
}

// mayEnd reports whether a session that was idle for too long expires now. The session's mutex is held.
func (s *Entry) mayEnd() bool { return !s.keepsData() || s.idle.emptySince.Equal(s.lastUse) }

// isAtRest reports whether nothing can make the session expire or leave a worker before it gets a new home. The
// session's mutex is held.
func (s *Entry) isAtRest() bool { return s.UsesMemory() && s.home == nil && s.keepsData() }

// hasStoredData reports whether a session has a memory, saved bytes or state. It reads no disk. If the registry can't
// tell, the session counts as having data.
func (t *Table) hasStoredData(ctx context.Context, id driver.SessionID) bool {
	if s := t.Find(id); s != nil && (s.UsesMemory() || len(s.Saved()) > 0) {
		return true
	}
	if row, _ := t.registry.Memories().Row(id); row.Exists() {
		return true
	}
	state, err := t.registry.State(ctx, id)
	return len(state) > 0 || (err != nil && !isGone(err))
}

// hasData is hasStoredData, and also reports a stored job that waits for the session.
func (t *Table) hasData(ctx context.Context, id driver.SessionID) bool {
	return t.hasStoredData(ctx, id) || (t.mayHaveJob != nil && t.mayHaveJob(ctx, id))
}

// mayGiveSaved reports whether the session's home has hooks by which it may turn out to have data.
func (s *Entry) mayGiveSaved() bool {
	_, saver, _ := s.SaveHook(s.State())
	return saver != nil && saver.HasHook(driver.HookRestore)
}

// undecided reports whether the session has been idle for too long, and its data decides what becomes of it. It also
// returns the session's last use.
func (s *Entry) undecided(now time.Time) (lastUse time.Time, is bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastUse, s.expiry == nil && s.isIdleTooLong(now) && !s.mayEnd()
}

// noteEmpty lets the session expire, unless it was used after lastUse.
func (s *Entry) noteEmpty(lastUse time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle = idleness{emptySince: lastUse}
}

// lookForData lets an idle session expire if it has no data, and no hook can give any.
func (t *Table) lookForData(ctx context.Context, s *Entry, now time.Time) {
	if lastUse, is := s.undecided(now); is && !s.mayGiveSaved() && !t.hasData(ctx, s.id) {
		s.noteEmpty(lastUse)
	}
}

// keepIdle takes an idle session with data off its worker, for Sweep. It returns false if the session may expire instead.
func (t *Table) keepIdle(ctx context.Context, s *Entry) bool {
	lastUse, is := s.undecided(time.Now())
	if !is {
		return false
	}
	hasData, outcome := t.hasData(ctx, s.id), isKept
	switch {
	case !hasData && !s.mayGiveSaved():
		outcome = isEmpty
	case t.rest != nil:
		outcome = t.rest(ctx, s, forRest, hasData)
	}
	if outcome == isEmpty {
		s.noteEmpty(lastUse)
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.idle.hasData = true
	if outcome == isKept {
		s.idle.keptAt = time.Now()
	}
	return true
}

// giveUpWorker takes an idle session off its home, as for a sleep. If hasData is false, the session leaves only if its
// save hook gives bytes. A session whose hook or checkpoint fails stays, and so does a strict session that can't be restored,
// unless it has a worker of its own. A local session never leaves, since its next call must work without the registry.
func (l *Lifecycle) giveUpWorker(ctx context.Context, s *Entry, why Reason, hasData bool) restOutcome {
	isLocal := s.State().Record.Local()
	if isLocal && hasData {
		return isKept
	}
	if !isLocal && l.Memory.IsAwake(s.id) {
		l.Memory.Rest(ctx, s.Durable())
		return isKept
	}
	if !l.enterUnlessEnding() {
		return isDelayed
	}
	defer l.life.Exit()
	if l.takeTurn(ctx, s, why.turn) != nil {
		return isDelayed
	}
	defer s.PassUnused()
	d := departure{lifecycle: l, rules: why.rules(), session: s, home: s.State().home, needsSaved: !hasData}
	if isLocal { // Only the save hook runs, to tell whether the session has data.
		d.rules, d.skipsEndHook = rules{wait: why.wait, save: why.save}, true
	}
	v, err := d.run(ctx)
	switch v {
	case departed:
		if !isLocal && l.Memory.Unload(ctx, s.Durable()) {
			s.ForgetSaved()
		}
	case nothingSaved:
		return isEmpty
	case noSlot, noLease, calledOff:
		return isDelayed
	case refused:
		l.log.Error("an idle session stays in its worker, because its save hook has failed", "session", s.id, "error", err)
	case overtaken:
	}
	return isKept
}

// Retime makes a pool's sessions follow its current time to live.
func (l *Lifecycle) Retime(p *pool.Pool) {
	for _, v := range l.byID.Range {
		s, _ := v.(*Entry)
		s.mu.Lock()
		if s.pool == p && s.phase == phaseOpen {
			s.recount()
			s.setTimer()
		}
		s.mu.Unlock()
	}
}

// UseOf returns how a session of this node is used, for people: UsedAt includes the calls under the previous host, and
// ExpiresAt is zero for a session that stays. Errors: session_not_found.
func (l *Lifecycle) UseOf(ctx context.Context, id driver.SessionID) (driver.SessionUse, error) {
	s, now := l.Find(id), time.Now()
	if s == nil {
		return l.useOfPoolless(ctx, id)
	}
	use, record := s.Use(now), s.State().Record
	use.UsedAt = s.lastCallAt(now)
	if l.TTLOf(ctx, record) == 0 {
		use.ExpiresAt = time.Time{}
	}
	return use, nil
}
