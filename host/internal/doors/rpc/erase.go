package rpc

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// EraseSessions implements snakepitv1.HostServer.
func (a *api) EraseSessions(ctx context.Context, req *snakepitv1.EraseSessionsRequest) (*snakepitv1.EraseSessionsResponse, error) {
	if a.cfg.Erase == nil {
		return nil, errdefs.New(errdefs.Unimplemented, "this host can't erase sessions")
	}
	if count := len(req.GetSessions()); count == 0 || count > driver.MaxErasedSessions {
		return nil, errdefs.New(errdefs.InvalidArguments, "an erasure takes 1 to %d sessions, and this one has %d; nothing was erased", driver.MaxErasedSessions, count)
	}
	var ids []string
	for _, id := range req.GetSessions() {
		if err := driver.ValidateSessionID(driver.SessionID(id)); err != nil {
			return nil, err
		}
		ids = append(ids, access.Of(ctx).Own(id))
	}
	if err := access.Of(ctx).CheckReach(ids...); err != nil {
		return nil, err
	}
	away, err := a.cfg.Erase(a.nesting.within(ctx, req.GetParent()), ids...)
	if err != nil {
		return nil, err
	}
	return &snakepitv1.EraseSessionsResponse{PendingNodes: away}, nil
}
