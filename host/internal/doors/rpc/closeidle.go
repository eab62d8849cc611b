package rpc

import (
	"context"
	"math"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// CloseIdleSession implements snakepitv1.HostServer.
func (a *api) CloseIdleSession(ctx context.Context, req *snakepitv1.CloseIdleSessionRequest) (*snakepitv1.CloseIdleSessionResponse, error) {
	hasEnded, err := a.engine.CloseIdleSession(ctx, driver.SessionID(req.GetSession()), idleOf(req.GetIdleUs()))
	if err != nil {
		return nil, err
	}
	return &snakepitv1.CloseIdleSessionResponse{Closed: hasEnded}, nil
}

// CloseIdleSession implements [snakepitv1.PeerServer].
func (s *PeerServer) CloseIdleSession(ctx context.Context, req *snakepitv1.PeerCloseIdleSessionRequest) (_ *snakepitv1.PeerCloseIdleSessionResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.CloseIdleSession", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	hasEnded, err := engine.CloseIdleSession(ctx, driver.SessionID(req.GetSession()), idleOf(req.GetIdleUs()))
	if err != nil {
		return nil, err
	}
	return &snakepitv1.PeerCloseIdleSessionResponse{Closed: hasEnded}, nil
}

// CloseIdleSession implements driver.Peers.
func (p *peers) CloseIdleSession(ctx context.Context, node string, id driver.SessionID, idle time.Duration) (hasEnded bool, _ error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return false, err
	}
	req := &snakepitv1.PeerCloseIdleSessionRequest{Session: string(id), IdleUs: errdefs.Microseconds(idle)}
	r, err := snakepitv1.NewPeerClient(conn).CloseIdleSession(ctx, req)
	return r.GetClosed(), peerError(ctx, node, err, mayHaveRun)
}

// idleOf converts a time from the wire. errdefs.Duration would cut it to a year, and so close younger sessions.
func idleOf(us uint64) time.Duration {
	return time.Duration(min(us, math.MaxInt64/uint64(time.Microsecond))) * time.Microsecond //nolint:gosec // bounded by the min
}
