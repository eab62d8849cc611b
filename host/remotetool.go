package host

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// NewReplica returns a name for a client that offers tools on this node. The name tells other nodes where the client is.
func (h *Host) NewReplica() string {
	if h.routes == nil {
		return rand.Text()
	}
	return rand.Text() + "@" + h.routes.ownID()
}

// ownID is what other nodes call this node. Config.Node may be its name instead.
func (r *routes) ownID() string {
	self, _ := r.owners.Self()
	return self.Node
}

// nodeOfReplica returns a node's id, or "" if the name has none.
func nodeOfReplica(name string) string {
	_, node, _ := strings.Cut(name, "@")
	return node
}

// serveTool runs a host tool for a worker. Names that begin with "snakepit." are always this node's own.
func (h *Host) serveTool(ctx context.Context, line *pool.Lineage, inv driver.Invocation) ([]byte, error) {
	ctx = identity.WithReplica(pool.WithLineage(ctx, line), line.Replica())
	if h.routes == nil || driver.IsReserved(inv.Tool) {
		result, _, err := h.tools.Serve(ctx, inv.Tool, inv.Payload)
		return result, err
	}
	return h.routes.serveTool(ctx, inv)
}

// serveTool asks the nodes for a host tool, one after the other, until one runs it.
func (r *routes) serveTool(ctx context.Context, inv driver.Invocation) ([]byte, error) {
	var refusal error
	for _, node := range r.nodesForTool(inv.Tool, nodeOfReplica(identity.ReplicaOf(ctx))) {
		result, mayTryNext, err := r.serveToolAt(ctx, node, inv)
		if !mayTryNext || ctx.Err() != nil {
			return result, err
		}
		if refusal == nil || errdefs.ReasonOf(refusal) == errdefs.ToolNotFound { // Any other refusal says more.
			refusal = err
		}
	}
	return nil, refusal
}

// nodesForTool orders the nodes to ask for a host tool: the node of the replica that has made the outer call, this node, and then
// the others, beginning with a different one each time. The replica's node is last if it isn't known to offer the tool, since
// the offer may be too new.
func (r *routes) nodesForTool(tool, ofReplica string) []string {
	offers := r.host.catalog.Exposed(tool)
	nodes := []string{r.ownID()}
	first := r.nextOffer.Add(1)
	for i := range offers {
		nodes = append(nodes, offers[(first+uint64(i))%uint64(len(offers))].Node)
	}
	if i := slices.Index(nodes, ofReplica); i >= 0 {
		return slices.Insert(slices.Delete(nodes, i, i+1), 0, ofReplica)
	}
	if ofReplica != "" {
		nodes = append(nodes, ofReplica)
	}
	return nodes
}

func (r *routes) serveToolAt(ctx context.Context, node string, inv driver.Invocation) (result []byte, mayTryNext bool, err error) {
	if node == r.ownID() {
		result, hasBegun, err := r.host.tools.Serve(ctx, inv.Tool, inv.Payload)
		return result, !hasBegun, err
	}
	result, err = r.peers.ServeTool(ctx, node, inv)
	return result, err != nil && calls.MayTryNextNode(err), located(err, node)
}

// orElsewhere returns the function of a Go caller's host tool. If this node's last replica has left before it began the call, another
// node's replica runs the call.
func (c *Call) orElsewhere() func(context.Context, []byte) ([]byte, error) {
	tool, routes := c.target.host, c.host.routes
	if routes == nil || tool.Replica == "" || !tool.Exposed {
		return tool.Func
	}
	inv := driver.Invocation{ID: c.id, Tool: tool.Name, Session: c.req.Session}
	return func(ctx context.Context, args []byte) ([]byte, error) {
		result, err := tool.Func(ctx, args)
		if !tool.HasNotBegun(err) {
			return result, err
		}
		inv.Payload = args
		return routes.serveTool(pool.WithLineage(ctx, pool.SessionLineage(inv.Session).Within(pool.LineageOf(ctx))), inv)
	}
}

// located adds the node to an error, if there is one.
func located(err error, node string) error {
	if err == nil {
		return nil
	}
	return errdefs.Locate(err, errdefs.Where{Node: node})
}
