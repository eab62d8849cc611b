package pool

import (
	"cmp"
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	missingWait  = 2 * time.Second        // for a path that is removed and made again
	missingPause = 100 * time.Millisecond // between the looks of a call that waits for it
)

// checkReadPaths precedes the checkout in a pool with a sandbox. It keeps a call from getting old data unawares.
// Only a call that is to claim a worker waits for the disk.
func (p *Pool) checkReadPaths(ctx context.Context, at Placement, t *Ticket) error {
	switch perSession := p.Config().Settings.PerSession; {
	case perSession && at.takesOtherWorker() && !p.Alive(at.Home):
		return p.awaitReadPaths(ctx)
	case t.isReserved:
		return nil
	case perSession:
		return p.tellOfOldSandbox(at.Home)
	default:
		return p.missingPathError()
	}
}

// awaitReadPaths fails with no_workers if a path stays missing.
func (p *Pool) awaitReadPaths(ctx context.Context) error {
	for {
		found, err := p.lookAtReadPaths(ctx)
		if err != nil || found.missing == nil || p.startState().closed { // A closed pool has its own refusal.
			return err
		}
		if err := p.missingPathError(); err != nil {
			return err
		}
		if !Sleep(ctx, missingPause) {
			return errdefs.Ended(ctx, "while pool "+p.name+" waited for a missing path of sandbox_read")
		}
	}
}

// missingPathError is nil unless a path has been missing for missingWait.
func (p *Pool) missingPathError() error {
	last := p.readPaths.last.Load()
	if last == nil || last.missing == nil || time.Since(last.missingSince) < missingWait || p.Config().Settings.Sandbox == "" {
		return nil
	}
	e := errdefs.Wrap(errdefs.NoWorkers, last.missing, "pool %s lacks a path of sandbox_read", p.name)
	e.Hint = "put it back, or take it out of sandbox_read"
	return e
}

// tellOfOldSandbox fails once for a session whose own worker has lost a path, since the result of a tool has no
// place for that news. A supervised worker sees the paths itself, and tells its caller.
func (p *Pool) tellOfOldSandbox(home *Member) error {
	last := p.readPaths.last.Load()
	if last == nil || len(last.targets) == 0 || home == nil || home.hasToldOfSandbox.Load() {
		return nil
	}
	worker := home.Worker()
	if worker == nil {
		return nil
	}
	path := last.targets.Replaced(worker.Description().SandboxTargets)
	if path == "" && p.missingPathError() == nil {
		return nil
	}
	policy, _ := sandbox.Parse(p.Config().Settings.Sandbox) // The worker has started with it.
	if home.hasToldOfSandbox.Swap(true) || policy.Supervised {
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "%s was replaced or removed after the session's sandbox was made, so its tools read what is left of the old one, or nothing",
		cmp.Or(path, "a path of sandbox_read"))
	e.Hint = "call again to go on like that, or close the session: the next one gets the present content"
	return e
}
