package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/checkpoint/recordwire"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// AcceptSessionLoss implements snakepitv1.HostServer.
func (a *api) AcceptSessionLoss(ctx context.Context, req *snakepitv1.AcceptSessionLossRequest) (*snakepitv1.AcceptSessionLossResponse, error) {
	hadLoss, err := a.engine.AcceptSessionLoss(ctx, driver.SessionID(req.GetSession()))
	if err != nil {
		return nil, err
	}
	return &snakepitv1.AcceptSessionLossResponse{HadLoss: hadLoss}, nil
}

// SaveSession implements checkpoint.SessionPeers.
func (p *peers) SaveSession(ctx context.Context, node string, id driver.SessionID) (checkpoint.Record, error) {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return checkpoint.Record{}, err
	}
	r, err := snakepitv1.NewPeerClient(conn).SaveSession(ctx, &snakepitv1.PeerSaveSessionRequest{Session: string(id)})
	if err != nil {
		return checkpoint.Record{}, peerError(ctx, node, err, !mayHaveRun) // A second save does no harm.
	}
	return recordwire.Decode(r.GetMemory())
}

// SaveSession implements [snakepitv1.PeerServer].
func (s *PeerServer) SaveSession(ctx context.Context, req *snakepitv1.PeerSaveSessionRequest) (_ *snakepitv1.PeerSaveSessionResponse, err error) {
	defer func() { err = peerOutcome(s.log, "Peer.SaveSession", recover(), err) }()
	engine, err := s.boundEngine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	saved, err := engine.SaveSession(ctx, driver.SessionID(req.GetSession()))
	switch {
	case err != nil:
		return nil, err
	case !saved.Exists():
		return &snakepitv1.PeerSaveSessionResponse{}, nil
	}
	return &snakepitv1.PeerSaveSessionResponse{Memory: recordwire.Encode(&saved)}, nil
}
