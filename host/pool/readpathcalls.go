package pool

import (
	"cmp"
	"context"
	"slices"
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
		return p.readPathsError()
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

// readPathsError is nil while the pool's paths let it serve. Shared workers with old sandboxes may find nothing at a
// path. So they serve only while their replacement goes on, and not if the path was gone before.
func (p *Pool) readPathsError() error {
	if err := p.missingPathError(); err != nil {
		return err
	}
	last := p.readPaths.last.Load()
	if last == nil || last.version == 0 {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.startErr == nil && !last.followsOutage, !slices.ContainsFunc(p.members, (*Member).isSharedWithOldSandbox):
		return nil
	case p.startErr != nil:
		return errdefs.Wrap(errdefs.NoWorkers, p.startErr, "a path of sandbox_read was replaced, and pool %s can't start workers that see it", p.name)
	default:
		e := errdefs.New(errdefs.NoWorkers, "a path of sandbox_read is back, and pool %s is starting workers that see it", p.name)
		e.Hint = "call again"
		return e
	}
}

// missingPathError is nil unless a path has been missing for missingWait.
func (p *Pool) missingPathError() error {
	last := p.readPaths.last.Load()
	if last == nil || !last.isOutage() || p.Config().Settings.Sandbox == "" {
		return nil
	}
	e := errdefs.Wrap(errdefs.NoWorkers, last.missing, "pool %s lacks a path of sandbox_read", p.name)
	e.Hint = "put it back, or take it out of sandbox_read"
	return e
}

// tellOfOldSandbox fails once for each loss of a path that a session's own worker has had, since the result of a tool
// has no place for that news. A supervised worker sees the paths itself, and tells its caller.
func (p *Pool) tellOfOldSandbox(home *Member) error {
	last := p.readPaths.last.Load()
	if last == nil || len(last.targets) == 0 || home == nil {
		return nil
	}
	worker := home.Worker()
	if worker == nil {
		return nil
	}
	path := last.targets.Replaced(worker.Description().SandboxTargets)
	if path == "" && !last.isOutage() {
		return nil
	}
	if told := home.toldOf.Swap(last); told != nil && told.version == last.version {
		return nil
	}
	if policy, _ := sandbox.Parse(p.Config().Settings.Sandbox); policy.Supervised { // The worker has started with it.
		return nil
	}
	e := errdefs.New(errdefs.Conflict, "%s was replaced or removed after the session's sandbox was made, so its tools read what is left of the old one, or nothing",
		cmp.Or(path, "a path of sandbox_read"))
	e.Hint = "call again to go on like that, or close the session: the next one gets the present content"
	return e
}
