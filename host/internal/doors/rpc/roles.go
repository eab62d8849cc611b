package rpc

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// RoleOf is the role that a token needs for a method, by the method's policy. For an unknown method it's Admin.
func RoleOf(method string) access.Role { return roleIn(policy.Of(method)) }

func roleIn(p *policy.Policy) access.Role {
	switch p.GetRole() {
	case snakepitv1.OperationPolicy_ROLE_ANY:
		return access.Any
	case snakepitv1.OperationPolicy_ROLE_READ:
		return access.Read
	case snakepitv1.OperationPolicy_ROLE_CALL:
		return access.Call
	case snakepitv1.OperationPolicy_ROLE_OPERATE:
		return access.Operate
	case snakepitv1.OperationPolicy_ROLE_ADMIN, snakepitv1.OperationPolicy_ROLE_UNSPECIFIED:
	}
	return access.Admin
}

// checkScope refuses an operator's request that is beyond its pools, or that sets another knob than a
// size.
func (a *api) checkScope(ctx context.Context, op *policy.Policy, req any) error {
	p := access.Of(ctx)
	if p.Has(access.Admin) || roleIn(op) != access.Operate {
		return nil
	}
	if _, isSearch := req.(*snakepitv1.FindCallsRequest); isSearch {
		return nil // Its answer has only the principal's pools.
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
		s, _ := a.engine.SessionDetails(ctx, driver.SessionID(t.Session)) // an unknown session is in no pool
		return s.Pool
	}
	return t.Pool
}

// statusFor is what a token may read of the status. The other nodes are left out, because a token
// can't use their ports.
func statusFor(p *access.Principal, st *snakepitv1.StatusResponse) *snakepitv1.StatusResponse {
	if p.IsBearer() {
		st.OtherNodes = nil
	}
	if p.Has(access.Read) {
		return st
	}
	return &snakepitv1.StatusResponse{
		State: st.GetState(), CallIds: st.GetCallIds(), ChecksInput: st.GetChecksInput(), ResumeWaitUs: st.GetResumeWaitUs(), IsNode: st.GetIsNode(),
	}
}
