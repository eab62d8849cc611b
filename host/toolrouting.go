package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/replicated"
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
	case missing == nil && r.spills(o.whole, c):
		return r.spill(o, c)
	case missing == nil && c.target.pool != nil && r.lacksRoomFor(c):
		return r.openWithRoom(o, c)
	case missing == nil:
		return "", r.host.openHere(o, c)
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

// openWithRoom opens a session on a node that has room for checkpoints, or here if no such node takes it.
func (r *routes) openWithRoom(o opening, c *Call) (node string, err error) {
	offers, _ := r.host.catalog.Offers(driver.Request{Tool: c.req.Tool, Pool: c.target.pool.Name()})
	if roomy := r.host.sessions.WithRoom(offers); len(roomy) > 0 {
		node, err = r.tryEachOffer(o, c, roomy)
		if err == nil || !r.mayTryNextNode(c, err) || o.wait.Err() != nil {
			return node, err
		}
	}
	return "", r.host.openHere(o, c)
}

// mayTryNextNode is calls.MayTryNextNode. Another node's quota doesn't fail a session that this node has passed on.
func (r *routes) mayTryNextNode(c *Call, err error) bool {
	isAtQuota := errdefs.ReasonOf(err) == errdefs.SessionQuota && !errdefs.MayHaveRun(err)
	return calls.MayTryNextNode(err) || (isAtQuota && r.lacksRoomFor(c))
}

// lacksDisk reports whether this node's registry takes no new sessions.
func (r *routes) lacksDisk() bool {
	disk := r.host.registryCan.Disk
	return disk != nil && disk.DiskTrouble() != nil
}

// hasDrain reports whether an operator drains this node.
func (r *routes) hasDrain() bool {
	self, _ := r.owners.Self()
	registry := r.host.registryCan.Records
	return registry != nil && replicated.HasDrain(registry.Records(), self.Node)
}

// opensNoSessions reports whether the registry would refuse this node a new session: its disk is full, it's drained, or
// it has paused for an upgrade.
func (r *routes) opensNoSessions() bool {
	return r.lacksDisk() || r.hasDrain() || r.host.life.IsLeaving()
}

// spills reports whether another node should run the call: it opens a session while this node
// can't, or its pool is overloaded. Other calls of sessions stay, and so do nested calls,
// which go first in the queue.
func (r *routes) spills(ctx context.Context, c *Call) bool {
	p := c.target.pool
	if p != nil && !c.spilled && c.req.Session != "" && r.opensNoSessions() {
		return true // the session is new, and this node couldn't record it
	}
	if p == nil || c.spilled || c.req.Session != "" || p.Config().Spill == 0 || pool.LineageOf(ctx) != nil {
		return false
	}
	return p.Overloaded()
}

// spill forwards the call to another node with the same pool, once. When that node refuses
// it, the call runs here.
func (r *routes) spill(o opening, c *Call) (node string, err error) {
	c.spilled = true
	q := c.req
	q.Pool = c.target.pool.Name()
	offers, _ := r.host.catalog.Offers(q)
	offers = r.host.sessions.PreferRoom(&q, offers)
	if len(offers) > 0 {
		t := offers[r.nextOffer.Add(1)%uint64(len(offers))]
		err = r.forward(o, c, forwardTarget{node: t.Node, pool: t.Pool})
		if err == nil || !calls.MayTryNextNode(err) || o.wait.Err() != nil {
			return t.Node, err
		}
	}
	return "", r.host.openHere(o, c)
}
