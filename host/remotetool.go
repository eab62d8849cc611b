package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// serveTool runs a host tool for a worker. A tool of this node comes before one of another
// node. Names that begin with "snakepit." are always this node's own.
func (h *Host) serveTool(ctx context.Context, line *pool.Lineage, inv driver.Invocation) ([]byte, error) {
	if h.routes != nil && !driver.IsReserved(inv.Tool) && !h.tools.Exposes(inv.Tool) {
		if offers := h.catalog.Exposed(inv.Tool); len(offers) > 0 {
			return h.routes.serveTool(pool.WithLineage(ctx, line), inv, offers)
		}
	}
	return h.tools.Serve(pool.WithLineage(ctx, line), inv.Tool, inv.Payload)
}

// serveTool asks the nodes that offer a host tool, one after the other, until one runs it.
// The first node is a different one each time.
func (r *routes) serveTool(ctx context.Context, inv driver.Invocation, offers []driver.NodeTool) (result []byte, err error) {
	first := r.nextOffer.Add(1)
	for i := range offers {
		node := offers[(first+uint64(i))%uint64(len(offers))].Node
		result, err = r.peers.ServeTool(ctx, node, inv)
		if err == nil {
			return result, nil
		}
		err = errdefs.Locate(err, errdefs.Where{Node: node})
		if !calls.MayTryNextNode(err) || ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

// located adds the node to an error, if there is one.
func located(err error, node string) error {
	if err == nil {
		return nil
	}
	return errdefs.Locate(err, errdefs.Where{Node: node})
}
