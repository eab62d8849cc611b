package pool

import (
	"context"
	"maps"
	"math"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// unseenVersion is that of an inherited worker which has missed a replacement under another host.
const unseenVersion = math.MaxUint64

// maxUpsetStarts is how many failed starts in a row, for each seat, a replacement may explain.
const maxUpsetStarts = 3

// readPaths follows the paths that a pool's sandbox may read. A sandbox is bound to what they led to at its start,
// so the pool renews its workers when one is replaced.
//
// A path on NFS, FUSE or another file system that isn't known to be local is looked at only every
// sandbox.LookEvery, and calls can get an old sandbox until then. A replacement isn't noticed if it's undone before
// the next look, as it may be while no host runs. A leaving session's save hook and the ends of its resources run
// in the old sandbox, so they shouldn't read the path.
type readPaths struct {
	version  atomic.Uint64        // counts the replacements; it changes under the pool's mutex
	last     atomic.Pointer[look] // nil: there has been none
	requests chan chan<- *look    // to serveLooks

	// The pool's mutex guards these.
	newest     *Member   // the latest worker that has got ready for any call; nil: none has
	forgiven   int       // the failed starts since then that a replacement explains
	isRenewing bool      // no worker with the present paths has got ready yet
	renewed    time.Time // when isRenewing has last ended
	isResting  bool      // workers with old sandboxes stay for now, unless a call comes
}

// look is what the paths were at one moment. It never changes.
type look struct {
	sandbox.View

	policy       string
	isSupervised bool
	version      uint64
	replacedIn   map[string]uint64 // the version that each path's latest replacement has begun

	missingSince, backSince time.Time // of the latest time in which a path was missing
}

func (l *look) isOutage() bool { return l.Missing != nil && time.Since(l.missingSince) >= missingWait }

// lostTo lists the paths that are missing, or have had another target than in m's sandbox.
func (l *look) lostTo(m *Member) (lost []sandbox.Path) {
	for _, path := range l.Paths {
		isReplaced := l.replacedIn[path.Name] > m.pathsVersion.Load() || path.IsLostTo(m.targets)
		if isReplaced || (path.IsMissing && !path.IsInner) {
			lost = append(lost, path)
		}
	}
	return lost
}

// glanceAtReadPaths is lookAtReadPaths for the hot path. It waits for a look only after a change. followReadPaths keeps
// local paths in the kernel's memory, so asking for them takes no disk. For other paths, the last look counts.
func (p *Pool) glanceAtReadPaths(ctx context.Context) (*look, error) {
	last := p.readPaths.last.Load()
	if last == nil || last.policy != p.Config().Settings.Sandbox {
		return p.lookAtReadPaths(ctx)
	}
	if last.IsLocal && (last.Missing != nil || !last.IsPresent()) {
		return p.lookAtReadPaths(ctx)
	}
	return last, nil
}

// lookAtReadPaths outdates the sandboxes if a path was replaced.
func (p *Pool) lookAtReadPaths(ctx context.Context) (*look, error) {
	if p.Config().Settings.Sandbox == "" {
		return &look{version: p.readPaths.version.Load()}, nil
	}
	looked := make(chan *look, 1)
	for requests := p.readPaths.requests; ; {
		select {
		case requests <- looked:
			requests = nil
		case found := <-looked:
			return found, nil
		case <-p.ended:
			return nil, driver.Draining()
		case <-ctx.Done():
			return nil, errdefs.Ended(ctx, "while pool "+p.name+" looked at the paths of sandbox_read")
		}
	}
}

// serveLooks returns when ctx ends. It's a goroutine of its own, so that a call doesn't hang with a file system.
func (p *Pool) serveLooks(ctx context.Context) {
	last := &look{}
	for {
		select {
		case looked := <-p.readPaths.requests:
			now := p.lookAfter(last)
			p.readPaths.last.Store(now)
			if now.Missing == nil && last.Missing != nil {
				p.forgetFailedStarts()
			}
			last = now
			looked <- now
		case <-ctx.Done():
			return
		}
	}
}

// forgetFailedStarts is for a missing path that is back. It explains why no worker could start.
func (p *Pool) forgetFailedStarts() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.startErr = nil
	p.wakeReconciler()
}

func (p *Pool) lookAfter(last *look) *look {
	now := *last
	now.policy = p.Config().Settings.Sandbox
	now.View = last.Look(now.policy)
	if now.policy != last.policy {
		parsed, _ := sandbox.Parse(now.policy) // Workers refuse a policy that can't be read.
		now.isSupervised = parsed.Supervised
	}
	switch {
	case now.Missing != nil && last.Missing == nil:
		p.log.Error("a path of sandbox_read is gone, so no worker can start", "error", now.Missing)
		now.missingSince = time.Now()
	case now.Missing == nil && last.Missing != nil:
		now.backSince = time.Now()
	}
	return p.noteReplacements(now, last.Targets())
}

// noteReplacements outdates the sandboxes if now has other targets than before.
func (p *Pool) noteReplacements(now look, before sandbox.Targets) *look {
	replaced := now.LostTo(before)
	if replaced == "" {
		return &now
	}
	p.log.Info("a path of sandbox_read was replaced, so the pool gets new workers", "path", replaced)
	now.version++
	replacedIn := map[string]uint64{}
	maps.Copy(replacedIn, now.replacedIn)
	for _, path := range now.Paths {
		if path.IsLostTo(before) {
			replacedIn[path.Name] = now.version
		}
	}
	now.replacedIn = replacedIn
	p.outdateSandboxes(now.version)
	return &now
}

func (m *Member) noteTargets(d driver.Description) sandbox.Targets {
	m.targets, m.lacksNamespaces = d.SandboxTargets, d.Sandbox == sandbox.Landlock
	return m.targets
}

// checkTargets compares what a started worker has bound with the present paths. It fails if they differ although no
// look has seen a replacement: a path was switched and put back, or the sandbox can't have it at all. A failed start
// has a backoff, which a renewal of the worker hasn't.
func (p *Pool) checkTargets(ctx context.Context, m *Member, d driver.Description) error {
	bound := m.noteTargets(d)
	if len(bound) == 0 {
		return nil
	}
	found, err := p.lookAtReadPaths(ctx)
	if err != nil {
		return err
	}
	switch path := found.LostTo(bound); {
	case path == "":
		m.pathsVersion.Store(found.version)
	case !m.hasOldSandbox():
		return errdefs.New(errdefs.StartFailed, "the worker's sandbox hasn't got the present %s of sandbox_read, as when that is removed, or switched and put back, during a start", path)
	}
	return nil
}

// isUpsetStart reports whether m's start may have failed only because a path was replaced meanwhile. That says
// nothing about the adapter, unless it happens again and again.
func (p *Pool) isUpsetStart(ctx context.Context, m *Member) bool {
	if p.Config().Settings.Sandbox == "" {
		return false
	}
	bounded, cancel := context.WithTimeout(ctx, sandbox.LookEvery)
	defer cancel()
	if _, err := p.lookAtReadPaths(bounded); err != nil || !m.hasOldSandbox() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.readPaths.forgiven++
	return p.readPaths.forgiven <= maxUpsetStarts*max(p.want, 1)
}

// checkInheritedTargets notices a replacement that this host hasn't seen.
func (p *Pool) checkInheritedTargets(ctx context.Context, m *Member, d driver.Description) {
	bound := m.noteTargets(d)
	if found, err := p.lookAtReadPaths(ctx); err == nil && found.LostTo(bound) != "" {
		m.pathsVersion.Store(unseenVersion)
	}
}

// followReadPaths looks at the paths until ctx ends, also while no call comes. An old sandbox keeps a removed file on the disk.
func (p *Pool) followReadPaths(ctx context.Context) {
	for Sleep(ctx, sandbox.LookEvery) {
		_, _ = p.lookAtReadPaths(ctx) // It fails only when the pool ends.
	}
}
