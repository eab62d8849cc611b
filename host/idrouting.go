package host

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// routeByID is routeByTool for calls that must meet the first one with their id. All nodes choose
// the same of those that offer the tool, by rendezvous hashing. No other node is tried, since it
// wouldn't know the id.
func (r *routes) routeByID(wait, ctx context.Context, c *Call, accepted bool) (node string, err error) {
	if c.req.Tool == driver.Result {
		return "", r.findResult(wait, ctx, c, accepted)
	}
	offers, err := r.offers(c.req)
	if err != nil {
		return "", err
	}
	self, _ := r.owners.Self()
	if _, missing := r.host.resolve(wait, c.req); missing == nil || len(offers) == 0 {
		offers = append(slices.Clone(offers), driver.NodeTool{Node: self.Node})
	}
	chosen := slices.MaxFunc(offers, func(a, b driver.NodeTool) int { return bytes.Compare(weight(a.Node, c.id), weight(b.Node, c.id)) })
	if chosen.Node == self.Node || r.host.results.Find(c.id) != nil {
		return "", r.runHere(wait, ctx, c, accepted)
	}
	return chosen.Node, r.forward(wait, ctx, c, forwardTarget{node: chosen.Node, pool: c.req.Pool, accepted: accepted})
}

func weight(node, id string) []byte {
	sum := sha256.Sum256([]byte(node + "\x00" + id))
	return sum[:]
}

// findResult looks for a named call here, and then on each node that has tools.
func (r *routes) findResult(wait, ctx context.Context, c *Call, accepted bool) error {
	if c.req.Session != "" && r.host.clock()-c.arrived < rejoinWait {
		return driver.SessionMoved(c.req.Session) // the call may have opened it, and this node doesn't know yet
	}
	err := r.runHere(wait, ctx, c, accepted)
	if errdefs.ReasonOf(err) != errdefs.CallNotFound || !c.req.Named {
		return err
	}
	asked := map[string]bool{}
	for _, t := range r.list() {
		if !asked[t.Node] && r.forward(wait, ctx, c, forwardTarget{node: t.Node, accepted: accepted}) == nil {
			return nil
		}
		asked[t.Node] = true
	}
	return err
}
