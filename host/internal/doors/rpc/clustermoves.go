package rpc

import (
	"cmp"
	"context"
	"math"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// MoveSession implements snakepitv1.ClusterServer.
func (m *clusterServer) MoveSession(ctx context.Context, r *snakepitv1.ClusterMoveSessionRequest) (*snakepitv1.ClusterMoveSessionResponse, error) {
	switch {
	case m.cluster.View == nil:
		return nil, errNoNode()
	case r.GetNode() == "":
		return nil, errdefs.New(errdefs.InvalidArguments, "no node is named")
	}
	ctx, cancel := beforeDeadline(ctx)
	defer cancel()
	from, err := m.mover().MoveSession(ctx, driver.SessionID(r.GetSession()), r.GetNode())
	if err != nil {
		return nil, err
	}
	return &snakepitv1.ClusterMoveSessionResponse{From: from}, nil
}

func (m *clusterServer) mover() Mover { return Mover{Engine: m.engine, View: m.cluster.View} }

// Rebalance implements snakepitv1.ClusterServer.
func (m *clusterServer) Rebalance(r *snakepitv1.ClusterRebalanceRequest, stream grpc.ServerStreamingServer[snakepitv1.ClusterRebalanceResponse]) error {
	if m.cluster.View == nil {
		return errNoNode()
	}
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	var unsent error
	send := func(w *snakepitv1.ClusterRebalanceResponse) {
		if unsent != nil {
			return
		}
		unsent = stream.Send(w)
		if unsent != nil {
			cancel()
		}
	}
	done := func(s balance.Shift, err error) {
		send(&snakepitv1.ClusterRebalanceResponse{Kind: &snakepitv1.ClusterRebalanceResponse_Shift{Shift: shiftToWire(s, err)}})
	}
	err := m.mover().Rebalance(ctx, Rebalance{
		Pool: r.GetPool(), DryRun: r.GetDryRun(), Wait: fromMicros(r.GetWaitUs()), Done: done,
		Planned: func(b balance.Balance) {
			send(&snakepitv1.ClusterRebalanceResponse{Kind: &snakepitv1.ClusterRebalanceResponse_Plan{Plan: balanceToWire(b)}})
			if r.GetDryRun() {
				for _, shift := range b.Shifts {
					done(shift, nil)
				}
			}
		},
	})
	return cmp.Or(unsent, err)
}

// fromMicros turns microseconds into a duration. A number that would overflow gives the longest duration.
func fromMicros(us uint64) time.Duration {
	return time.Duration(min(us, math.MaxInt64/uint64(time.Microsecond))) * time.Microsecond //nolint:gosec // it's bounded
}

func balanceToWire(b balance.Balance) *snakepitv1.ClusterBalance {
	w := &snakepitv1.ClusterBalance{Moves: uint64(len(b.Shifts))}
	for _, k := range b.Kept {
		w.Kept = append(w.Kept, &snakepitv1.ClusterKept{Pool: k.Pool, Node: k.Node, Sessions: uint64(max(k.Sessions, 0)), NoRoom: k.NoRoom})
	}
	for _, o := range b.LeftOut {
		w.LeftOut = append(w.LeftOut, &snakepitv1.ClusterLeftOut{Node: o.Node, Why: o.Why})
	}
	return w
}

func shiftToWire(s balance.Shift, err error) *snakepitv1.ClusterShift {
	w := &snakepitv1.ClusterShift{Session: string(s.Session), Pool: s.Pool, From: s.From.Node, To: s.To.Node}
	if err != nil {
		w.Error = errdefs.ToProto(err)
	}
	return w
}
