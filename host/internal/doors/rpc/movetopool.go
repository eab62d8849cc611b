package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// MoveSessionToPool implements snakepitv1.HostServer. A principal that is narrowed to some pools needs both pools.
func (a *api) MoveSessionToPool(ctx context.Context, req *snakepitv1.MoveSessionToPoolRequest) (*snakepitv1.MoveSessionToPoolResponse, error) {
	p, id := access.Of(ctx), driver.SessionID(req.GetSession())
	if !p.HasPool(req.GetPool()) {
		return nil, errdefs.New(errdefs.PermissionDenied, "token %s may not use pool %q", p.Name, names.Cut(req.GetPool()))
	}
	if err := a.checkPoolOfSession(ctx, p, id, func(s driver.Session, pool string) bool { return s.Pool == pool }); err != nil {
		return nil, err
	}
	from, err := a.engine.MoveSessionToPool(ctx, id, req.GetPool())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.MoveSessionToPoolResponse{From: from}, nil
}

// MoveSessionToPool implements checkpoint.SessionPeers.
func (p *peers) MoveSessionToPool(ctx context.Context, node string, id driver.SessionID, pool string) (string, error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return "", err
	}
	r, err := snakepitv1.NewPeerClient(conn).MoveSessionToPool(ctx, &snakepitv1.PeerMoveSessionToPoolRequest{Session: string(id), Pool: pool})
	return r.GetFrom(), peerError(ctx, node, err, mayHaveRun)
}

// MoveSessionToPool implements [snakepitv1.PeerServer].
func (s *PeerServer) MoveSessionToPool(
	ctx context.Context, req *snakepitv1.PeerMoveSessionToPoolRequest,
) (_ *snakepitv1.PeerMoveSessionToPoolResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.MoveSessionToPool", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	from, err := engine.MoveSessionToPool(ctx, driver.SessionID(req.GetSession()), req.GetPool())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.PeerMoveSessionToPoolResponse{From: from}, nil
}
