package pool

import (
	"context"
	"iter"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// closeHookLinger is how long a claimed worker outlasts its session, if its adapter has a close hook. The
// hook of a session that has moved asks for its slot only after the session has left.
const closeHookLinger = time.Second

// claim binds a worker of a pool with Settings.PerSession to its first call, and to that call's session.
// A claimed worker is in no list of free workers, so only calls that name it as their home find it.
// The claim lasts until the worker's end. The pool's mutex guards it.
type claim struct {
	session   driver.SessionID // empty: a call without one, or it isn't known yet
	caller    string           // whose bound it counts against; empty: nobody's, or no call has said that since a restart
	hasServed bool             // a tool of the adapter has had a slot, so the worker may have variables of the session
	keptUntil time.Time        // it isn't ended before, although it's unused
	lingers   bool             // see Pool.Linger
	loads     loads
}

// countsAgainst reports whether the claim is a caller's. The sessions of a token have its name in front.
func (c *claim) countsAgainst(caller string) bool {
	return c.caller == caller || (c.caller == "" && strings.HasPrefix(string(c.session), caller+"/"))
}

// markExclusive has the first call claim a worker that was started with Settings.PerSession.
func (p *Pool) markExclusive(s *seat, m *Member) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.exclusive = m.conf.Load().Settings.PerSession && !m.retiring
	m.withheld = m.exclusive && s.isWithheld
}

// claimFor is called for each grant. The pool's mutex is held.
func (m *Member) claimFor(t *Ticket) {
	if !m.exclusive {
		return
	}
	if m.claim == nil {
		m.claim = &claim{session: t.session}
		m.pool.wakeReconciler()
	}
	m.claim.hasServed = m.claim.hasServed || !t.isReserved
	if m.claim.caller == "" {
		m.claim.caller = t.caller
	}
}

// claimInherited treats a worker of another host as claimed, since it may have served a session. That session
// has adoptedWait to name the worker as its home.
func (m *Member) claimInherited() {
	if m.pool.Config().Settings.PerSession {
		m.claim = &claim{hasServed: true, keptUntil: time.Now().Add(adoptedWait)}
		m.hasLoaded.Store(true)
	}
}

// takesStrangers reports whether calls that don't name the worker as their home may get it. The pool's mutex is held.
func (m *Member) takesStrangers() bool {
	if m.isOld {
		return false
	}
	if m.exclusive {
		return m.claim == nil && !m.withheld
	}
	return !m.pool.Config().Settings.PerSession // It's from before that was set.
}

// isInUse reports whether a claimed worker has a session or a call. The pool's mutex is held.
func (m *Member) isInUse() bool { return m.sessions > 0 || m.busy > 0 || m.pins.Len() > 0 }

// noteSessionLeft has the reconciler end a claimed worker whose session has left. The pool's mutex is held.
func (m *Member) noteSessionLeft() {
	m.claim.keptUntil = time.Time{}
	if m.HasHook(driver.HookClose) {
		m.claim.keptUntil = time.Now().Add(closeHookLinger)
	}
	m.pool.wakeReconciler()
}

func (p *Pool) isClaimed(m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.claim != nil
}

// refuseClaim fails with session_quota if the ticket's call may not have one more worker of its own. Hooks
// always may, so that a sleeping session can be closed. So may a call whose session counts already, as when its
// last worker has yet to end. The pool's mutex is held.
func (p *Pool) refuseClaim(t *Ticket) error {
	all, callers := 0, 0
	for c := range p.claimsInUse() {
		if t.isHook || (t.session != "" && c.session == t.session) {
			return nil
		}
		if c.lingers {
			continue
		}
		all++
		if c.countsAgainst(t.caller) {
			callers++
		}
	}
	var e *errdefs.Error
	switch most := p.Config().SessionWorkers; {
	case t.caller != "" && callers >= most.MaxPerCaller:
		e = errdefs.New(errdefs.SessionQuota, "%q has %d workers of pool %s for its sessions and calls already", names.Cut(t.caller), callers, p.name)
		e.Hint = "close a session, wait until one sleeps, or raise max_session_workers_per_token"
	case all >= most.Max:
		e = errdefs.New(errdefs.SessionQuota, "%d workers of pool %s have a session or a call already", all, p.name)
		e.Hint = "close a session, wait until one sleeps, or raise max_session_workers"
	default:
		return nil
	}
	return e
}

// startsWorkersForSessions reports whether a call that waits for any worker will get one of its own.
func (p *Pool) startsWorkersForSessions() bool {
	s := p.startState()
	return p.Config().Settings.PerSession && !s.closed && s.err == nil
}

// AwaitSearch waits until over is closed, while another call of the ticket's session waits for a worker of its own.
// It fails as that wait would: with queue_full, queue_timeout, no_workers or the error of ctx.
func (t *Ticket) AwaitSearch(ctx context.Context, over <-chan struct{}) error {
	expired := t.Expired()
	if err := t.Wait(); err != nil {
		t.pool.TellIfFull(err)
		return err
	}
	for {
		select {
		case <-over:
			return nil
		case <-ctx.Done():
			return errdefs.Ended(ctx, "while it waited for a worker of pool "+t.pool.name)
		case <-t.Displaced():
			return t.GaveWay()
		case <-expired:
			if !t.renewForStart() {
				return t.pool.queueTimeout(nil)
			}
		}
	}
}

// claimsInUse gives one claim for each session that has a worker, and for each call without a session. The pool's mutex is held.
func (p *Pool) claimsInUse() iter.Seq[*claim] {
	return func(yield func(*claim) bool) {
		seen := map[driver.SessionID]bool{}
		for _, m := range p.members {
			if m.claim == nil || m.gone() || !m.isInUse() || seen[m.claim.session] {
				continue
			}
			seen[m.claim.session] = m.claim.session != ""
			if !yield(m.claim) {
				return
			}
		}
	}
}

// IsFull reports whether SessionWorkers.Max leaves no worker for a further session.
func (p *Pool) IsFull() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.Config().Settings.PerSession && p.refuseClaim(&Ticket{}) != nil
}

// readyForStrangers is how many workers in service no call has claimed; zero: all have old sandboxes. The pool's mutex is held.
func (p *Pool) readyForStrangers() int {
	if p.readPaths.isRenewing {
		return 0
	}
	if !p.Config().Settings.PerSession {
		return p.ready
	}
	n := 0
	for _, m := range p.members {
		if m.state == poolstatus.WorkerReady && m.claim == nil && !m.retiring {
			n++
		}
	}
	return n
}
