package rpc

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// CopySession implements snakepitv1.HostServer. Both ids are in the caller's own namespace.
func (a *api) CopySession(ctx context.Context, req *snakepitv1.CopySessionRequest) (*snakepitv1.CopySessionResponse, error) {
	p := access.Of(ctx)
	from, to := driver.SessionID(p.Own(req.GetSession())), driver.SessionID(p.Own(req.GetTo()))
	if err := p.CheckReach(string(from), string(to)); err != nil {
		return nil, err
	}
	if err := a.checkPoolOfSession(ctx, p, from, driver.Session.AnswersTo); err != nil {
		return nil, err
	}
	if string(to) != req.GetTo() {
		ctx = sessions.ByCaller(ctx, p.Name)
	}
	if err := a.engine.CopySession(a.nesting.within(ctx, req.GetParent()), from, to); err != nil {
		return nil, err
	}
	return &snakepitv1.CopySessionResponse{}, nil
}

// checkPoolOfSession refuses a session that is beyond the principal's pools. A token that reuses a revoked
// token's name may have inherited such a session.
func (a *api) checkPoolOfSession(ctx context.Context, p *access.Principal, id driver.SessionID, isOf func(driver.Session, string) bool) error {
	if p.HasPool("") {
		return nil
	}
	if _, err := a.engine.SessionOwner(ctx, id); err != nil { // It waits until this node knows all sessions.
		return err
	}
	s, _ := a.engine.SessionDetails(ctx, id) // An unknown session is in no pool.
	if !slices.ContainsFunc(p.Pools, func(pool string) bool { return isOf(s.Session, pool) }) {
		return errdefs.New(errdefs.PermissionDenied, "token %s is narrowed to other pools", p.Name)
	}
	return nil
}

// CopySession has a node copy a session that it owns.
func (p *peers) CopySession(ctx context.Context, node string, from, to driver.SessionID) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	_, err = snakepitv1.NewPeerClient(conn).CopySession(ctx, &snakepitv1.PeerCopySessionRequest{Session: string(from), To: string(to)})
	return peerError(ctx, node, err, mayHaveRun)
}

// CopySession implements [snakepitv1.PeerServer].
func (s *PeerServer) CopySession(ctx context.Context, req *snakepitv1.PeerCopySessionRequest) (_ *snakepitv1.PeerCopySessionResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.CopySession", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	if err := engine.CopySession(ctx, driver.SessionID(req.GetSession()), driver.SessionID(req.GetTo())); err != nil {
		return nil, err
	}
	return &snakepitv1.PeerCopySessionResponse{}, nil
}
