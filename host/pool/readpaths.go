package pool

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// readPaths follows the paths that a pool's sandbox may read. A sandbox is bound to what they led to at its start,
// so the pool renews its workers when one is replaced.
type readPaths struct {
	version  atomic.Uint64        // counts the replacements; it changes under the pool's mutex
	last     atomic.Pointer[look] // nil: there has been none
	requests chan chan<- look     // to serveLooks
}

// look is what the paths were at one moment.
type look struct {
	targets sandbox.Targets
	missing error // of a path that leads nowhere; nil: there is none
	version uint64

	missingSince, backSince time.Time // of the latest time in which a path was missing
	followsOutage           bool      // the latest replacement came after a path had been missing for missingWait
}

func (l *look) isOutage() bool { return l.missing != nil && time.Since(l.missingSince) >= missingWait }

// lookAtReadPaths outdates the sandboxes if a path was replaced.
func (p *Pool) lookAtReadPaths(ctx context.Context) (look, error) {
	if p.Config().Settings.Sandbox == "" {
		return look{version: p.readPaths.version.Load()}, nil
	}
	looked := make(chan look, 1)
	for requests := p.readPaths.requests; ; {
		select {
		case requests <- looked:
			requests = nil
		case found := <-looked:
			return found, nil
		case <-p.ended:
			return look{}, driver.Draining()
		case <-ctx.Done():
			return look{}, errdefs.Ended(ctx, "while pool "+p.name+" looked at the paths of sandbox_read")
		}
	}
}

// serveLooks returns when ctx ends. It's a goroutine of its own, so that a call doesn't hang with a file system.
func (p *Pool) serveLooks(ctx context.Context) {
	var last look
	for {
		select {
		case looked := <-p.readPaths.requests:
			last = p.lookAfter(last)
			looked <- last
		case <-ctx.Done():
			return
		}
	}
}

func (p *Pool) lookAfter(last look) look {
	now := last
	now.targets, now.missing = last.targets.Look(p.Config().Settings.Sandbox)
	switch {
	case now.missing != nil && last.missing == nil:
		p.log.Error("a path of sandbox_read is gone, so no worker can start", "error", now.missing)
		now.missingSince = time.Now()
	case now.missing == nil && last.missing != nil:
		now.backSince = time.Now()
		defer p.wakeReconciler()
	}
	if path := last.targets.Replaced(now.targets); path != "" {
		now.followsOutage = last.isOutage()
		p.outdateSandboxes(path)
	}
	now.version = p.readPaths.version.Load()
	p.readPaths.last.Store(&now)
	return now
}

// checkTargets compares what a started worker has bound with the present paths. It fails if they differ although no
// look has seen a replacement: a path was switched and put back, or the sandbox can't have it at all. A failed start
// has a backoff, which a renewal of the worker hasn't.
func (p *Pool) checkTargets(ctx context.Context, m *Member, bound sandbox.Targets) error {
	if len(bound) == 0 {
		return nil
	}
	found, err := p.lookAtReadPaths(ctx)
	if err != nil {
		return err
	}
	switch path := found.targets.Replaced(bound); {
	case path == "":
		m.pathsVersion.Store(found.version)
	case !m.hasOldSandbox():
		return errdefs.New(errdefs.StartFailed, "the worker's sandbox hasn't got the present %s of sandbox_read, as when that is removed, or switched and put back, during a start", path)
	}
	return nil
}

// checkInheritedTargets notices a replacement that no host has seen, since it came between two.
func (p *Pool) checkInheritedTargets(ctx context.Context, m *Member, bound sandbox.Targets) {
	found, err := p.lookAtReadPaths(ctx)
	if path := found.targets.Replaced(bound); err == nil && path != "" && !m.hasOldSandbox() {
		p.outdateSandboxes(path)
	}
}

func (p *Pool) outdateSandboxes(path string) {
	p.log.Info("a path of sandbox_read was replaced, so the pool gets new workers", "path", path)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readPaths.version.Add(1)
	for _, m := range p.members {
		if m.waitsWithOldSandbox() {
			p.unlist(m)
		}
	}
	p.wakeReconciler()
}

// followReadPaths looks at the paths until ctx ends, also while no call comes. An old sandbox keeps a removed file on the disk.
func (p *Pool) followReadPaths(ctx context.Context) {
	for Sleep(ctx, sandbox.LookEvery) {
		_, _ = p.lookAtReadPaths(ctx) // It fails only when the pool ends.
	}
}
