package rpc

import (
	"context"
	"slices"

	healthv1 "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// RoleOf is the role that a token needs for a method. A method that isn't listed here is for admins.
func RoleOf(method string) access.Role {
	switch method {
	case snakepitv1.Host_Ping_FullMethodName, snakepitv1.Host_Status_FullMethodName, snakepitv1.Host_ListTools_FullMethodName:
		return access.Any
	case snakepitv1.Host_Call_FullMethodName, snakepitv1.Host_Stream_FullMethodName, snakepitv1.Host_CloseSession_FullMethodName,
		snakepitv1.Host_CopySession_FullMethodName:
		return access.Call
	case snakepitv1.Host_ListWorkers_FullMethodName, snakepitv1.Host_ListSessions_FullMethodName, snakepitv1.Cluster_Status_FullMethodName,
		snakepitv1.Cluster_Events_FullMethodName, snakepitv1.Deploys_ListDeploys_FullMethodName, healthv1.Health_Check_FullMethodName, healthv1.Health_Watch_FullMethodName:
		return access.Read
	case snakepitv1.Host_Reload_FullMethodName, snakepitv1.Host_DrainWorker_FullMethodName, snakepitv1.Host_KillWorker_FullMethodName,
		snakepitv1.Host_SetPoolOverrides_FullMethodName, snakepitv1.Host_GetSession_FullMethodName, snakepitv1.Debug_Stacks_FullMethodName,
		snakepitv1.Cluster_MoveSession_FullMethodName, snakepitv1.Cluster_Rebalance_FullMethodName, snakepitv1.Events_Read_FullMethodName:
		return access.Operate
	}
	return access.Admin
}

// checkScope refuses an operator's request that is beyond its pools, or that sets another knob than a
// size.
func (a *api) checkScope(ctx context.Context, method string, req any) error {
	p := access.Of(ctx)
	if p.Has(access.Admin) || RoleOf(method) != access.Operate {
		return nil
	}
	t := targetOf(req)
	isNoSize := func(knob string) bool { return knob != "pool_size" && knob != "min_size" && knob != "max_size" }
	if slices.ContainsFunc(t.Knobs, isNoSize) {
		return p.Require(access.Admin)
	}
	if !p.HasPool("") && !p.HasPool(a.poolOf(ctx, t)) {
		return errdefs.New(errdefs.PermissionDenied, "token %s is narrowed to other pools", p.Name)
	}
	return nil
}

func (a *api) poolOf(ctx context.Context, t Target) string {
	for _, w := range a.engine.Workers("") {
		if string(w.ID) == t.Worker {
			return w.Pool
		}
	}
	if t.Session != "" {
		s, _ := a.engine.SessionDetails(ctx, host.SessionID(t.Session)) // an unknown session is in no pool
		return s.Pool
	}
	return t.Pool
}

// statusFor is what a token may read of the status. The other nodes are left out, because a token
// can't use their ports.
func statusFor(p *access.Principal, st *snakepitv1.StatusResponse) *snakepitv1.StatusResponse {
	if p != nil {
		st.OtherNodes = nil
	}
	if p.Has(access.Read) {
		return st
	}
	return &snakepitv1.StatusResponse{
		State: st.GetState(), CallIds: st.GetCallIds(), ChecksInput: st.GetChecksInput(), ResumeWaitUs: st.GetResumeWaitUs(), IsNode: st.GetIsNode(),
	}
}
