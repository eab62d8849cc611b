package pool

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const aroundHint = "call again if that's safe; no call fails like this if sandbox_read names the folder around that path"

// CheckSandboxBefore fails with conflict if the grant's worker has lost a path before the call came, or a misleading
// one since. The call should wait for another worker.
func (g *Grant) CheckSandboxBefore(ctx context.Context) error {
	m := g.member
	if g.ticket.isReserved || (!g.ticket.hasQueued && !m.hasOldSandbox()) { // Checkout has just looked.
		return nil
	}
	lost, err := m.lostPaths(ctx)
	if !m.isOlderThan(g.ticket.firstLook) {
		lost = m.misleading(lost)
	}
	if len(lost) == 0 {
		return err
	}
	e := errdefs.New(errdefs.Conflict, "%s was replaced each time before a worker could begin the call", lost[0].Name)
	e.Hint = aroundHint
	return e.Because(sandbox.ErrReplaced)
}

// isOlderThan reports whether m had missed a replacement by the time of a look, which may be nil.
func (m *Member) isOlderThan(l *look) bool {
	version := m.pathsVersion.Load()
	return version == unseenVersion || (l != nil && version < l.version)
}

// CheckSandboxAfter fails with conflict if the grant's worker has lost a misleading path by the time of its tool's answer.
// A session's call isn't to run again by itself, since the session may keep what the tool has found.
func (g *Grant) CheckSandboxAfter(ctx context.Context) error {
	if g.ticket.isReserved {
		return nil
	}
	e := g.member.lostPathError(ctx)
	if e == nil {
		return nil
	}
	if e.Reason == errdefs.Conflict && g.ticket.session == "" {
		return e.Because(sandbox.ErrReplaced)
	}
	return e
}

// lostPathError is what takes the place of an answer of m; nil: nothing does.
func (m *Member) lostPathError(ctx context.Context) *errdefs.Error {
	lost, err := m.lostPaths(ctx)
	lost = m.misleading(lost)
	if err == nil && len(lost) == 0 {
		return nil
	}
	var e *errdefs.Error
	if err != nil {
		e = errdefs.Of(err)
	} else {
		e = errdefs.New(errdefs.Conflict, "%s was replaced or removed before the call's answer was read, so the tool may have found nothing there", lost[0].Name)
		e.Hint = aroundHint
	}
	e.MayHaveRun, e.Ran = true, true
	return e
}

// lostPaths lists the paths of which m's tools can't tell that they have changed.
func (m *Member) lostPaths(ctx context.Context) ([]sandbox.Path, error) {
	p := m.pool
	if p.Config().Settings.Sandbox == "" {
		return nil, nil
	}
	if last := p.readPaths.last.Load(); last != nil && last.isSupervised {
		return nil, nil
	}
	found, err := p.glanceAtReadPaths(ctx)
	if err != nil || (found.Missing == nil && found.version == m.pathsVersion.Load()) {
		return nil, err
	}
	return found.lostTo(m), nil
}

// misleading leaves out the files that m still reads whole, as it does with namespaces. Most libraries take a lost folder
// for empty, and some a refused file too.
func (m *Member) misleading(lost []sandbox.Path) []sandbox.Path {
	if m.lacksNamespaces {
		return lost
	}
	return slices.DeleteFunc(lost, sandbox.Path.StaysWhole)
}
