package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// routeByTool runs a call without a session, or one whose session doesn't exist yet. If
// this node has the tool, the call runs here, even while the pool is starting. Otherwise it
// runs on a node that offers the tool.
func (r *routes) routeByTool(o opening, c *Call) (node string, err error) {
	if c.op != calls.Run {
		return r.routeByID(o, c)
	}
	if c.wasRemote() {
		return r.routeToOthers(o, c, nil)
	}
	missing := c.resolveTarget(o.wait)
	switch {
	case missing == nil && r.passesSessionOn(c):
		return r.offerFirst(o, c, r.takersOfSession(c))
	case missing == nil && r.spills(o.whole, c):
		return r.spill(o, c)
	case missing == nil:
		return "", c.openHere(o)
	case !calls.MayBeElsewhere(missing):
		return "", missing
	}
	return r.routeToOthers(o, c, missing)
}

// routeToOthers forwards the call to a node that offers its tool. missing is the reason why
// it can't run here; nil: it can, if no other node offers the tool.
func (r *routes) routeToOthers(o opening, c *Call, missing error) (node string, err error) {
	offers, err := r.host.catalog.Offers(c.req)
	switch {
	case err != nil:
		return "", err
	case len(offers) > 0:
		return r.tryEachOffer(o, c, r.host.sessions.PreferRoom(&c.req, offers))
	case missing != nil:
		return "", r.host.catalog.NotAnywhere(c.req, missing)
	}
	return "", r.runHere(o, c)
}

// tryEachOffer forwards the call to one of the nodes that offer its tool, and to the next
// one when that refuses it. The first node is a different one each time.
func (r *routes) tryEachOffer(o opening, c *Call, offers []driver.NodeTool) (node string, err error) {
	first := r.nextOffer.Add(1)
	for i := range offers {
		t := offers[(first+uint64(i))%uint64(len(offers))]
		node = t.Node
		err = r.forward(o, c, forwardTarget{node: t.Node, pool: t.Pool})
		if err == nil || !r.mayTryNextNode(c, err) || o.wait.Err() != nil {
			return node, err
		}
	}
	return node, err
}

// lacksRoomFor reports whether the call opens a session while this node has no room for checkpoints.
func (r *routes) lacksRoomFor(c *Call) bool {
	if c.req.Session == "" {
		return false
	}
	self, _ := r.owners.Self()
	return r.host.sessions.HasFullStore(self.Node)
}

// passesSessionOn reports whether the call opens a session that this node can't record, or has no room for.
func (r *routes) passesSessionOn(c *Call) bool {
	return c.req.Session != "" && c.target.pool != nil && (r.opensNoSessions() || r.lacksRoomFor(c))
}

// takersOfSession returns the offers of the nodes that are a better place for a new session than this one.
func (r *routes) takersOfSession(c *Call) []driver.NodeTool {
	offers := r.offersOfPool(c)
	if r.opensNoSessions() {
		return r.host.sessions.PreferRoom(&c.req, offers)
	}
	return r.host.sessions.WithRoom(offers)
}

// offersOfPool returns the other nodes that have the call's tool in the pool that it has here.
func (r *routes) offersOfPool(c *Call) []driver.NodeTool {
	offers, _ := r.host.catalog.Offers(driver.Request{Tool: c.req.Tool, Pool: c.target.pool.Name()}) // A pool's name is never ambiguous.
	return offers
}

// offerFirst offers the call to other nodes, and runs it here if none of them takes it.
func (r *routes) offerFirst(o opening, c *Call, offers []driver.NodeTool) (node string, err error) {
	if len(offers) > 0 {
		node, err = r.tryEachOffer(o, c, offers)
		if err == nil || !r.mayTryNextNode(c, err) || o.wait.Err() != nil {
			return node, err
		}
	}
	return "", c.openHere(o)
}

// mayTryNextNode is calls.MayTryNextNode. Another node's quota doesn't fail a session that this node has passed on.
func (r *routes) mayTryNextNode(c *Call, err error) bool {
	isAtQuota := errdefs.ReasonOf(err) == errdefs.SessionQuota && !errdefs.MayHaveRun(err)
	return calls.MayTryNextNode(err) || (isAtQuota && r.lacksRoomFor(c))
}

// lacksDisk reports whether this node's registry takes no new sessions.
func (r *routes) lacksDisk() bool {
	return r.host.cfg.Registry.DiskTrouble() != nil
}

// hasDrain reports whether an operator drains this node.
func (r *routes) hasDrain() bool {
	self, _ := r.owners.Self()
	return r.host.cfg.Registry.HasDrain(self.Node)
}

// opensNoSessions reports whether the registry would refuse this node a new session: its disk is full, it's drained, or
// it has paused for an upgrade.
func (r *routes) opensNoSessions() bool {
	return r.lacksDisk() || r.hasDrain() || r.host.life.IsLeaving()
}

// spills reports whether another node should run the call, because its pool is overloaded. Calls of
// sessions stay, and so do nested calls, which go first in the queue.
func (r *routes) spills(ctx context.Context, c *Call) bool {
	p := c.target.pool
	if p == nil || c.spilled || c.req.Session != "" || p.Config().Spill == 0 || pool.LineageOf(ctx) != nil {
		return false
	}
	return p.Overloaded()
}

// spill offers the call to one other node with the same pool, once.
func (r *routes) spill(o opening, c *Call) (node string, err error) {
	c.spilled = true
	offers := r.offersOfPool(c)
	if len(offers) > 0 {
		offers = []driver.NodeTool{offers[r.nextOffer.Add(1)%uint64(len(offers))]}
	}
	return r.offerFirst(o, c, offers)
}
