package pool

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sandboxRest lets a pool get ready, and spares it endless starts, while a path is replaced again and again.
const sandboxRest = 10 * time.Second

// readPaths follows the paths that the sandbox of a pool with Settings.PerSession may read. A sandbox is bound to
// what they led to at its start, and a session keeps its worker. So a call never claims a worker whose start is
// older than a replacement before that call.
type readPaths struct {
	version atomic.Uint64 // counts the replacements; it changes under the pool's mutex

	turn    chan struct{} // holds one token during a look, and guards targets
	targets sandbox.Targets
}

func (p *Pool) sandboxesSessions() bool {
	conf := p.Config()
	return conf.Settings.PerSession && conf.Settings.Sandbox != ""
}

// lookAtReadPaths withholds the waiting workers if a path was replaced. The look has a goroutine of its own, because
// nothing ends a wait for a file system that hangs. There is at most one.
func (p *Pool) lookAtReadPaths(ctx context.Context) error {
	if !p.sandboxesSessions() {
		return nil
	}
	select {
	case p.readPaths.turn <- struct{}{}:
		looked := make(chan struct{})
		go p.lookInTurn(looked)
		select {
		case <-looked:
			return nil
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	return errdefs.Ended(ctx, "while pool "+p.name+" waited for the file systems of sandbox_read")
}

func (p *Pool) lookInTurn(looked chan<- struct{}) {
	var replaced string
	p.readPaths.targets, replaced = p.readPaths.targets.Look(p.Config().Settings.Sandbox)
	if replaced != "" {
		p.log.Info("a path of sandbox_read was replaced, so sessions that begin or wake get new workers", "path", replaced)
		p.outdateSandboxes()
	}
	<-p.readPaths.turn
	close(looked)
}

func (p *Pool) outdateSandboxes() {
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

func (m *Member) hasOldSandbox() bool {
	return m.pathsVersion.Load() != m.pool.readPaths.version.Load()
}

// waitsWithOldSandbox reports whether m is unclaimed, and too old for calls that come now. The pool's mutex is held.
func (m *Member) waitsWithOldSandbox() bool {
	return m.state == WorkerReady && m.exclusive && m.claim == nil && !m.withheld && m.hasOldSandbox()
}

// popEarlier takes out a call that came before m's sandbox was outdated; nil: there is none. Without this, no call
// would get a worker while a path is replaced more often than a worker starts. It goes by arrival, not by priority
// or share. The pool's mutex is held.
func (p *Pool) popEarlier(m *Member) *waiter {
	oldest := p.arrivals.Head
	if oldest == nil || oldest.Value.pathsVersion > m.pathsVersion.Load() {
		return nil
	}
	oldest.Value.entry.Leave()
	return oldest.Value
}

// followReadPaths retires the waiting workers with old sandboxes. It also has the paths looked at while no call
// comes, since such a worker keeps a removed file on the disk.
func (rec *reconciler) followReadPaths(ctx context.Context, now time.Time, next *alarm) {
	p := rec.pool
	if !p.sandboxesSessions() {
		return
	}
	if !rec.looksAtReadPaths {
		rec.looksAtReadPaths = true
		rec.group.Go(func() error {
			for Sleep(ctx, sandbox.LookEvery) {
				_ = p.lookAtReadPaths(ctx) // It fails only when ctx has ended.
			}
			return nil
		})
	}
	for _, s := range rec.seatsToRenew(now, next) {
		if !rec.isBeingReplaced(s) {
			rec.retireSeat(s, drainBound)
		}
	}
}

// seatsToRenew lists the seats with old sandboxes, if a call waits or all seats have had their workers for sandboxRest.
func (rec *reconciler) seatsToRenew(now time.Time, next *alarm) []*seat {
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	old := slices.DeleteFunc(slices.Clone(rec.seats), func(s *seat) bool { return !s.hasOldSandbox() })
	if len(old) == 0 || p.arrivals.Head != nil {
		return old
	}
	for _, s := range rec.seats {
		if s.member == nil || s.member.state != WorkerReady {
			return nil
		}
		if rested := s.member.age.since.Add(sandboxRest); now.Before(rested) {
			next.before(rested)
			return nil
		}
	}
	return old
}

// hasOldSandbox is called under the pool's mutex.
func (s *seat) hasOldSandbox() bool { return s.member != nil && s.member.waitsWithOldSandbox() }
