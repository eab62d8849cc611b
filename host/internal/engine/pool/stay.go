package pool

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// stayLook is how often a worker that stays for its sessions checks whether one of them has left.
	stayLook = time.Second
	// stayRetry is how often such a worker repeats its hand-over otherwise.
	stayRetry = 5 * time.Minute
)

// stay is why a replaced worker goes on: a session would lose what the worker holds of it. The worker then serves only
// its own sessions, and ends with the last of them. The pool's mutex guards the fields.
type stay struct {
	isAllowed bool  // nothing requires the worker's end, as max_memory or an old sandbox does
	refusals  int   // in the latest hand-over
	cause     error // of the latest refusal
	hasBegun  bool  // a hand-over has ended with a refusal, so the worker's replacement counts as finished
}

// allowStay lets the worker of a seat stay for its sessions when the seat is retired.
func (p *Pool) allowStay(s *seat) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.member != nil {
		s.member.stay.isAllowed = true
	}
}

// MayStay reports whether a worker that hands its sessions over can go on for a session that refuses to leave.
func (p *Pool) MayStay(m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m.stay.isAllowed && !m.isOld && !m.isGivenUp
}

// KeepFor keeps a worker for a session that Env.HandOver couldn't take off it. The caller has asked MayStay.
func (p *Pool) KeepFor(m *Member, id driver.SessionID, cause error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m.stay.refusals++
	m.stay.cause = errdefs.New(errdefs.Conflict, "session %q: %v", id, errdefs.MessageOf(cause))
}

// Staying lists the replaced workers that go on for their sessions. The error says so for the first of them, and is nil
// if there is none.
func (p *Pool) Staying() (all []*Member, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.isStaying() {
			all = append(all, m)
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	return all, stayError(all[0], len(all)-1)
}

// WhyStays returns the error of Staying for one worker, or nil if that worker doesn't stay.
func (p *Pool) WhyStays(m *Member) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !m.isStaying() {
		return nil
	}
	return stayError(m, 0)
}

func (m *Member) isStaying() bool { return m.stay.hasBegun && m.isHandingOver() && m.sessions > 0 }

// stayError describes the stay of m, beside which further workers stay. The pool's mutex is held.
func stayError(m *Member, further int) error {
	who := fmt.Sprintf("worker %s stays with its old code", m.id)
	if further > 0 {
		who = fmt.Sprintf("worker %s and %d more stay with their old code", m.id, further)
	}
	e := errdefs.New(errdefs.Conflict, "%s, for sessions that would lose what on_session_save couldn't give, such as %v", who, errdefs.MessageOf(m.stay.cause))
	e.Hint = "the sessions go on there, and move once the hook succeeds; to give their data up, close them, or use `snakepit kill`"
	return e
}

// stayForSessions blocks while sessions refuse to leave a worker, and repeats its hand-over. It reports whether any has refused.
func (p *Pool) stayForSessions(hostCtx context.Context, m *Member, worker driver.Worker, grace time.Duration) (hasStayed bool) {
	for {
		sessions := p.beginStay(m)
		if sessions == 0 {
			return hasStayed
		}
		hasStayed = true
		p.wakeReconciler()
		if !p.awaitRetry(hostCtx, m, worker, sessions) {
			return true
		}
		p.mu.Lock()
		m.stay.refusals = 0
		p.mu.Unlock()
		p.handOver(hostCtx, m, worker, time.Now().Add(grace))
	}
}

// beginStay returns the number of a worker's sessions if one has refused to leave, and otherwise zero.
func (p *Pool) beginStay(m *Member) (sessions int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.stay.refusals == 0 || m.sessions == 0 {
		return 0
	}
	m.stay.hasBegun = true
	return m.sessions
}

// awaitRetry waits for stayRetry, or until the worker no longer has so many sessions. It returns false if the worker or
// the host has ended.
func (p *Pool) awaitRetry(hostCtx context.Context, m *Member, worker driver.Worker, sessions int) bool {
	for range stayRetry / stayLook {
		select {
		case <-time.After(stayLook):
		case <-worker.Done():
			return false
		case <-hostCtx.Done():
			return false
		}
		if p.beginStay(m) != sessions {
			break
		}
	}
	return true
}
