package host

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// maxRepeats bounds how often a node sends a named call again that may have begun.
const maxRepeats = 4

// routeByID is routeByTool for a call that must meet the first call with its id. Only if the id is
// claimed may another node take a call that the chosen node refuses.
func (r *routes) routeByID(o opening, c *Call) (node string, err error) {
	if !c.op.MayRun() {
		return "", r.findResult(o, c)
	}
	node, err = r.nodeForID(o, c)
	switch {
	case err != nil:
		return "", err
	case node == "":
		return "", r.runHere(o, c)
	}
	err = r.forward(o, c, forwardTarget{node: node, pool: c.req.Pool})
	if err != nil && c.isClaimed && (r.mayTryNextNode(c, err) || errdefs.ReasonOf(err) == errdefs.NoQuorum) {
		if _, missing := r.host.resolver.resolve(o.wait, c.req); missing == nil {
			return "", r.runHere(o, c)
		}
	}
	return node, err
}

// nodeForID returns the node that has a call's id, or else the node that all nodes choose for the id.
// It returns "" for this node, also for a quick call.
func (r *routes) nodeForID(o opening, c *Call) (string, error) {
	if isHere, err := r.host.callIDs.Has(o.wait, c.id); isHere || err != nil {
		return "", err
	}
	if r.host.callIDs.Claims(o.wait, c.req) {
		if err := r.host.callIDs.AwaitMajority(o.wait, c.req, c.ctx.deadline); err != nil {
			return "", err
		}
	}
	if !c.isClaimed {
		if node := r.locator().Find(o.wait, c.id); node != "" {
			return node, nil
		}
	}
	_, missing := r.host.resolver.resolve(o.wait, c.req)
	cannotOpen := r.hasDrain() || (c.req.Session != "" && r.host.life.IsLeaving()) // A new job would hold a drain up.
	if missing == nil && !cannotOpen && r.staysHere(c) {
		return "", nil
	}
	offers, err := r.host.catalog.Offers(c.req) // the other nodes' pools may differ during a deploy
	if err != nil && (missing != nil || !c.isClaimed) {
		return "", err
	}
	self, _ := r.owners.Self()
	if (missing == nil && !cannotOpen) || len(offers) == 0 {
		offers = append(slices.Clip(offers), driver.NodeTool{Node: self.Node})
	}
	var nodes []string
	for _, t := range r.host.sessions.PreferRoom(&c.req, offers) {
		nodes = append(nodes, t.Node)
	}
	if chosen := callids.Choose(nodes, c.id); chosen != self.Node {
		return chosen, nil
	}
	return "", nil
}

// staysHere reports whether forwarding a named call would cost more than it gains. A stored job has come to this node for its room.
func (r *routes) staysHere(c *Call) bool {
	return c.isClaimed && (jobs.IsRunID(c.id) || r.host.callIDs.IsQuickHere(c.req)) && !r.lacksDisk()
}

// others lists the other nodes that serve. A node that has just started has ids before it offers tools.
func (r *routes) others() []string { return r.host.cfg.Registry.OtherNodes() }

// findResult has this node look for a call, also on the other nodes.
func (r *routes) findResult(o opening, c *Call) error {
	if c.req.Session != "" && r.host.clock()-c.arrived < sessions.RejoinWait {
		return driver.SessionMoved(c.req.Session) // the call may have opened the session, and this node doesn't know yet
	}
	return r.runHere(o, c)
}

// locator returns nil when there's only this node.
func (r *routes) locator() *callids.Locator {
	if r == nil {
		return nil
	}
	l := &callids.Locator{Self: r.host.cfg.Node, Peers: r.peers, Others: r.others, Members: r.others, Serves: r.serves}
	if registry := r.host.cfg.Registry.Claims(); registry != nil {
		l.Members = registry.Others
	}
	return l
}

// mayRepeatID reports whether a named call whose node is lost is sent again, and counts that. The claim
// of its id keeps it from running twice, so it's sent only while that claim can't have expired.
func (c *Call) mayRepeatID(err error) bool {
	h := c.host
	if !c.isClaimed || !calls.Interrupted(err) || c.tries.reruns >= maxRepeats || c.mayOutlastClaim() || h.life.Phase() != lifetime.Serving {
		return false
	}
	c.tries.reruns++
	c.req.ResumedTool = c.req.Tool // so the run knows that its lost caller is back
	return true
}

// mayOutlastClaim reports whether a repeat might find the id free, and run. The rest of a stream is only read.
func (c *Call) mayOutlastClaim() bool {
	return c.req.Skip == 0 && c.host.clock()-c.arrived > c.host.cfg.ResultTTL/2
}

// repeatID sends a named call again after its attempt has failed with err.
func (c *Call) repeatID(ctx context.Context, a *attempt, err error) error {
	former := c.Place().Run
	a.run.Cancel(err)
	if err := c.retryStart(ctx); err != nil {
		return c.locate(c.host.handover.resumables.Explain(err))
	}
	if c.req.Skip == 0 {
		return nil
	}
	now := c.Place().Run
	refusal := calls.CheckSameRun(former, now)
	if c.idempotent() && (former == 0 || now == 0) { // A worker needn't say which run it has.
		refusal = calls.HasBegun(err)
	}
	if refusal == nil {
		return nil
	}
	c.attempt.Load().run.Cancel(err)
	return c.locate(refusal)
}

// lostWithMajority is the error of a named call that can't be sent again for want of a majority. Clients
// resume a call that fails so.
func lostWithMajority() error {
	e := errdefs.New(errdefs.HostUnreachable, "the call's node was lost, and this node reaches no majority")
	e.Hint = "repeat the call with the same id, later or at another node; it doesn't run twice"
	e.MayHaveRun = true
	return e
}
