package rpc

import (
	"context"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// GetSession implements snakepitv1.HostServer.
func (a *api) GetSession(ctx context.Context, req *snakepitv1.GetSessionRequest) (*snakepitv1.GetSessionResponse, error) {
	d, err := a.engine.SessionDetails(ctx, driver.SessionID(req.GetSession()))
	if err != nil {
		return nil, err
	}
	return sessionDetailsOf(d), nil
}

func sessionDetailsOf(d host.SessionDetails) *snakepitv1.GetSessionResponse {
	w := &snakepitv1.GetSessionResponse{
		Status: sessionStatusOf(d.SessionStatus), Affinity: string(d.Affinity), Concurrent: d.Concurrent,
		Availability: string(d.Availability), TtlUs: micros(d.TTL), FormerPools: d.FormerPools,
	}
	if d.Use != nil {
		w.Use = sessionUseOf(*d.Use)
	}
	for _, key := range slices.Sorted(maps.Keys(d.State)) {
		w.State = append(w.State, &snakepitv1.SessionValue{Key: key, Value: d.State[key].Bytes, Version: d.State[key].Version})
	}
	return w
}

func sessionStatusOf(s host.SessionStatus) *snakepitv1.SessionStatus {
	return &snakepitv1.SessionStatus{
		Id: string(s.ID), Pool: s.Pool, Node: s.Node, Worker: string(s.Home), Epoch: s.Epoch,
		ExpiresAt: stamp(s.ExpiresAt), OpenedAt: stamp(s.OpenedAt), Away: s.Away, Memory: sessionMemoryOf(s.Memory), HookDataLost: s.HookDataLost,
		UsedAt: stamp(s.UsedAt), StateBytes: s.StateSize,
	}
}

func sessionMemoryOf(m *host.SessionMemory) *snakepitv1.SessionMemoryStatus {
	if m == nil {
		return nil
	}
	return &snakepitv1.SessionMemoryStatus{
		Size: m.Size, CheckpointAt: stamp(m.CheckpointAt), Nodes: m.Nodes, Asleep: m.Asleep,
		UnpicklableKeys: count(m.UnpicklableKeys), LostCalls: m.LostCalls, MayHaveLostMore: m.MayHaveLostMore, CheckpointsFail: m.CheckpointsFail,
		Unloadable: m.Unloadable,
	}
}

func sessionUseOf(u driver.SessionUse) *snakepitv1.SessionUse {
	return &snakepitv1.SessionUse{UsedAt: stamp(u.UsedAt), ExpiresAt: stamp(u.ExpiresAt), Running: count(u.Running), Waiting: count(u.Waiting)}
}

func sessionUseFrom(w *snakepitv1.SessionUse) driver.SessionUse {
	return driver.SessionUse{
		UsedAt: date(w.GetUsedAt()), ExpiresAt: date(w.GetExpiresAt()), Running: int(w.GetRunning()), Waiting: int(w.GetWaiting()),
	}
}

// date is the zero time for an unset stamp.
func date(t *timestamppb.Timestamp) time.Time {
	if t == nil {
		return time.Time{}
	}
	return t.AsTime()
}
