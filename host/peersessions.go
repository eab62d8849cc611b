package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CloseSession ends a session of this node on behalf of another node.
//
// Errors: session_moved when this node isn't its owner; fenced when it has no lease; those
// of [Host.CloseSession].
func (p *Peer) CloseSession(ctx context.Context, id driver.SessionID) error {
	return p.host.sessions.AsOwner(ctx, id, p.host.sessions.End)
}

// TerminateSession is CloseSession for [Host.TerminateSession].
func (p *Peer) TerminateSession(ctx context.Context, id driver.SessionID) error {
	return p.host.sessions.AsOwner(ctx, id, p.host.sessions.EndWithCalls)
}

// CloseIdleSession is CloseSession for [Host.CloseIdleSession].
func (p *Peer) CloseIdleSession(ctx context.Context, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	err := p.host.sessions.AsOwner(ctx, id, func(ctx context.Context, id driver.SessionID) (err error) {
		hasEnded, err = p.host.sessions.EndIfIdle(ctx, id, idle)
		return err
	})
	return hasEnded, err
}

// CopySession copies a session of this node on behalf of another node.
//
// Errors: session_moved when this node isn't its owner; fenced when it has no lease; those of [Host.CopySession].
func (p *Peer) CopySession(ctx context.Context, from, to driver.SessionID) error {
	if err := sessions.CheckCopy(ctx, from, to); err != nil {
		return err
	}
	return p.host.sessions.AsOwner(ctx, from, func(ctx context.Context, id driver.SessionID) error {
		return p.host.sessions.CopyWithMemory(ctx, id, to)
	})
}

// SessionUse says how a session of this node is used. It may have to ask the store of jobs. Errors:
// session_not_found.
func (p *Peer) SessionUse(ctx context.Context, id driver.SessionID) (driver.SessionUse, error) {
	return p.host.sessions.UseOf(ctx, id)
}

// HandOverAll moves every session that this node owns, except local ones, to another node that
// has room for it. A session moves once its running calls have ended, with what its worker
// saves of it. Calls that wait for their turn fail with session_moved.
//
// It returns how many sessions have moved and how many stay, for want of room or of a
// quorum; err says why. Only ctx bounds it. A move that is under way when ctx ends is
// completed.
func (p *Peer) HandOverAll(ctx context.Context) (moved, left int, err error) {
	if p.host.routes == nil {
		return 0, 0, nil
	}
	return p.host.sessions.HandOverAll(ctx)
}

// HandOverSession moves one session to another node, as HandOverAll does. Errors:
// session_not_found; session_expired; session_moved and fenced when this node doesn't own
// it; conflict for a local session, and when to is this node; disk_full when that node has no
// room for the session's memory; host_unreachable, and those of OwnerRegistry.MoveSession.
func (p *Peer) HandOverSession(ctx context.Context, id driver.SessionID, to driver.Owner) error {
	if p.host.routes == nil {
		return errSingleNode()
	}
	if self, _ := p.host.routes.owners.Self(); self.Node == to.Node {
		return p.host.sessions.At(errdefs.New(errdefs.Conflict, "the session is there already"), id)
	}
	return p.host.sessions.Move(ctx, id, to)
}

// TakeSaved keeps what another node's worker has saved of a session that is about to be
// moved here, for 15 s. Empty Saved removes what was kept. Errors:
// payload_too_large; queue_full.
func (p *Peer) TakeSaved(s driver.SavedSession) error {
	if err := driver.ValidateSessionID(s.ID); err != nil {
		return err
	}
	return p.host.sessions.Keep(s)
}

// ExpectSession notes that another node is about to move a session here. For an hour, the session then wakes on
// this node, however many others the node has. It fails only for an invalid id.
func (p *Peer) ExpectSession(id driver.SessionID) error {
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	p.host.sessions.Expect(id)
	return nil
}
