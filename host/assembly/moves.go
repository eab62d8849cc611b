package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Rebalance says which sessions [Host.Rebalance] evens out, and who is told.
type Rebalance = rpc.Rebalance

// MoveSession is embed.Host.MoveSession, which has its description.
func (h *Host) MoveSession(ctx context.Context, id driver.SessionID, node string) (from string, err error) {
	m, err := h.mover()
	if err != nil {
		return "", err
	}
	return m.MoveSession(ctx, id, node)
}

// Rebalance moves sessions until, in each pool, the numbers of sessions of any two
// nodes that are up differ by one at most. A failed move doesn't stop the others, and
// isn't an error. When ctx ends no further move begins. Errors: conflict for a host
// that isn't a node of a cluster; those of rpc.Mover.Rebalance.
func (h *Host) Rebalance(ctx context.Context, r Rebalance) error {
	m, err := h.mover()
	if err != nil {
		return err
	}
	return m.Rebalance(ctx, r)
}

func (h *Host) mover() (rpc.Mover, error) {
	if err := h.refuseEnded(); err != nil {
		return rpc.Mover{}, err
	}
	if h.node == nil {
		return rpc.Mover{}, errdefs.New(errdefs.Conflict, "this host isn't a node of a cluster")
	}
	return rpc.Mover{Engine: h.engine, View: h.node.ClusterView()}, nil
}
