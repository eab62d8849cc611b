package pool

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	missingWait  = 2 * time.Second        // for a path that is removed and made again
	missingPause = 100 * time.Millisecond // between the looks of a call that waits for it
)

// checkReadPaths precedes the checkout in a pool with a sandbox, so that a call gets no worker that has missed a
// replacement from before it. A call that takes only its session's home has passed MustLeaveHome instead.
func (p *Pool) checkReadPaths(ctx context.Context, at *Placement, t *Ticket) error {
	if at.Strict != "" && (!at.takesOtherWorker() || p.Alive(at.Home)) {
		return nil
	}
	observe := p.glanceAtReadPaths
	if p.Config().Settings.PerSession { // The session keeps this sandbox, which is worth the wait for any file system.
		observe = p.lookAtReadPaths
	}
	if _, err := p.awaitReadPaths(ctx, t, observe); err != nil {
		return err
	}
	if at.Strict == "" && at.Home != nil && at.Home.hasOldSandbox() {
		at.Home = nil
	}
	return nil
}

// awaitReadPaths fails with no_workers if a path stays missing.
func (p *Pool) awaitReadPaths(ctx context.Context, t *Ticket, observe func(context.Context) (*look, error)) (*look, error) {
	for {
		found, err := observe(ctx)
		t.firstLook = cmp.Or(t.firstLook, found)
		if err != nil || found.Missing == nil || p.startState().closed { // A closed pool has its own refusal.
			return found, err
		}
		if err := p.missingPathError(); err != nil {
			return nil, err
		}
		if !Sleep(ctx, missingPause) {
			return nil, errdefs.Ended(ctx, "while pool "+p.name+" waited for a missing path of sandbox_read")
		}
	}
}

// missingPathError is nil unless a path has been missing for missingWait.
func (p *Pool) missingPathError() error {
	last := p.readPaths.last.Load()
	if last == nil || !last.isOutage() || p.Config().Settings.Sandbox == "" {
		return nil
	}
	e := errdefs.Wrap(errdefs.NoWorkers, last.Missing, "pool %s lacks a path of sandbox_read", p.name)
	e.Hint = "put it back, or take it out of sandbox_read"
	return e
}

// MustLeaveHome reports whether a call has to wait until its session has left a home with an old sandbox, and has the
// pool end that worker. The first such call of a session with a worker of its own fails with conflict instead, since the
// session is to lose that worker's variables. A supervised worker stays, and tells its caller itself.
//
// Further errors: no_workers, worker_busy, queue_timeout, draining and those of ctx.
func (p *Pool) MustLeaveHome(ctx context.Context, at Placement, t *Ticket) (bool, error) {
	if t.isReserved || t.line.Has(at.Session) {
		return false, nil
	}
	if !p.Alive(at.Home) { // Another call may find a home before this one's checkout, which then doesn't look.
		found, err := p.glanceAtReadPaths(ctx)
		t.firstLook = cmp.Or(t.firstLook, found)
		return false, err
	}
	if at.Strict == "" && !p.Hooked(at.Home, driver.HookRestore) {
		return false, nil
	}
	if last := p.readPaths.last.Load(); last != nil && last.isSupervised && p.isClaimed(at.Home) {
		return false, nil
	}
	found, err := p.awaitReadPaths(ctx, t, p.glanceAtReadPaths)
	if err != nil {
		return false, err
	}
	if !at.Home.hasOldSandbox() {
		return false, nil
	}
	path := firstName(found.lostTo(at.Home))
	select {
	case <-t.Expired():
		if !t.RenewForSandboxes() {
			return false, p.stillAtOldHome(at, t, path)
		}
	default:
	}
	err = p.giveUpHome(at, t, path)
	return err == nil, err
}

// giveUpHome has a home with an old sandbox ended, and counts the call as waiting.
func (p *Pool) giveUpHome(at Placement, t *Ticket, path string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.isClosed():
		return p.refusal()
	case at.Home.giveUpForSandbox():
		e := errdefs.New(errdefs.Conflict, "%s was replaced, and the session's sandbox can't see the new one", path)
		e.Hint = "call again: unless the session is strict, it gets a new worker, with its memory and its folder, but without the old one's variables"
		return e
	case at.Strict == driver.AffinityStrictFailFast:
		return workerBusy(at.Home.id)
	}
	return t.take()
}

// stillAtOldHome is the error of a call that has waited for too long; nil: it runs away from its home, as when that is busy.
func (p *Pool) stillAtOldHome(at Placement, t *Ticket, path string) error {
	if err := p.startState().err; err != nil {
		return errdefs.Wrap(errdefs.NoWorkers, err, "%s was replaced, and pool %s can't start a worker that sees it", path, p.name)
	}
	if at.Strict == "" {
		t.renew()
		return nil
	}
	return errdefs.New(errdefs.QueueTimeout, "%s was replaced, and other calls have kept the session at its old worker %s for %s", path, at.Home.id, t.Timeout())
}

func firstName(lost []sandbox.Path) string {
	if len(lost) == 0 {
		return "a path of sandbox_read"
	}
	return lost[0].Name
}
