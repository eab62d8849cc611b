package host

import (
	"context"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// routes finds the node that runs a call, when there are several.
type routes struct {
	host           *Host
	owners         *sessions.Owners
	peers          checkpoint.SessionPeers
	nextOffer      atomic.Uint64  // rotates among nodes that offer the same tool
	forwardedCalls atomic.Uint64  // calls that other nodes have started
	ownersChanged  callids.Signal // this node has got or lost sessions
}

// newRoutes returns nil when there's only this node.
func newRoutes(h *Host, o *sessions.Owners) *routes {
	if o == nil {
		return nil
	}
	return &routes{host: h, owners: o, peers: h.cfg.Peers}
}

// serves reports whether another node may own sessions.
func (r *routes) serves(node string) bool { return r.host.cfg.Registry.Serves(node) }

// isElsewhere reports whether the registry has another node as a session's owner.
func (r *routes) isElsewhere(ctx context.Context, id driver.SessionID) bool {
	owner, _, err := r.owners.Owner(ctx, id)
	self, _ := r.owners.Self()
	return err == nil && owner.Node != self.Node
}

// forwarded is the number of calls that other nodes have started.
func (r *routes) forwarded() uint64 {
	if r == nil {
		return 0
	}
	return r.forwardedCalls.Load()
}

// open runs a call on the node that it belongs to, and waits while there is none.
func (r *routes) open(ctx context.Context, c *Call) error {
	c.isClaimed = c.op.RunsOnce() && r.host.callIDs.ClaimsSuffice() && r.host.callIDs.Claims(ctx, c.req)
	if !c.req.Input {
		c.retryStart = func(recv context.Context) error { return r.openAgain(recv, ctx, c) }
	}
	return r.startSomewhere(firstOpening(ctx), c)
}

// openAgain makes another attempt, and gives up when either context ends.
func (r *routes) openAgain(ctx, whole context.Context, c *Call) error {
	o, cancel := furtherOpening(ctx, whole)
	defer cancel()
	return r.startSomewhere(o, c)
}

// startSomewhere tries until a node has started the call, or none can.
func (r *routes) startSomewhere(o opening, c *Call) error {
	try := func() (string, error) { return r.try(o, c) }
	err := r.search(o.wait, c.req.Session, &c.tries, try, func(node string, err error) error {
		if !c.mayTryAgain(node, err) || (c.isClaimed && c.tries.reruns > 0 && c.mayOutlastClaim() && !c.idempotent()) {
			return err
		}
		return r.withoutLease(c, err)
	})
	if err != nil {
		return c.withEarlierRuns(err)
	}
	return nil
}

// withoutLease is the error of a call that this node can't serve for want of a lease; nil:
// the call is tried again here. What the node knows of owners may be outdated, so a caller
// that knows other nodes is sent there at once. Any other session's call waits for
// QuorumWait. last is the error of the call's last attempt.
func (r *routes) withoutLease(c *Call, last error) error {
	_, holds := r.owners.Self()
	needsLease := c.req.Session != "" || c.req.OtherNodes
	if holds || !needsLease {
		c.tries.leaseLostAt = 0
		return nil
	}
	now := r.host.clock()
	if c.tries.leaseLostAt == 0 {
		c.tries.leaseLostAt = now
	}
	waited := now - c.tries.leaseLostAt
	if c.req.OtherNodes {
		waited = r.host.sessions.WithoutLease()
	}
	switch {
	case c.req.Session != "" && waited >= r.host.cfg.QuorumWait:
		return noQuorum(last)
	case c.req.OtherNodes:
		return last
	}
	return nil
}

// noQuorum is the error of a call that has waited in vain for this node to get a lease.
func noQuorum(last error) error {
	e := errdefs.New(errdefs.NoQuorum, "this node has no lease, and can't tell who has the call's session (%s)", errdefs.MessageOf(last))
	e.Hint = "call another node; this one goes on by itself once it reaches a majority of the others again"
	return e
}

// withEarlierRuns turns the last attempt's error into the call's error, which must say that the
// call may have run in an earlier attempt.
func (c *Call) withEarlierRuns(err error) error {
	if c.isClaimed && c.tries.reruns > 0 && errdefs.ReasonOf(err) == errdefs.NoQuorum {
		return lostWithMajority()
	}
	return calls.AfterEarlierRuns(err, c.tries.reruns > 0)
}

// try gives the call to its session's owner, and a call without a session to a node that
// has its tool. node is the node that refused the call; empty: this one.
//
// Host tools, and calls of sessions that this node owns, run here. The owner is read from
// memory for each call.
func (r *routes) try(o opening, c *Call) (node string, err error) {
	if c.req.Session == "" {
		return r.routeByTool(o, c)
	}
	owner, epoch, err := r.owners.Find(o.wait, c.req.Session)
	ownership := sessions.OwnedElsewhere // read once: the lease may come back at any moment
	if err == nil {
		ownership = r.owners.OfSession(o.wait, c.req.Session, owner)
	}
	if ownership == sessions.OwnedHere {
		err = r.host.sessions.RefuseOwnerless(o.wait, c.req.Session, owner)
	}
	if (ownership == sessions.OwnedHere && err == nil) || r.host.resolver.hostTool(o.wait, c.req) != nil {
		return "", r.runHere(o, c)
	}
	if err != nil {
		if sessions.MayOpen(&c.req, err) {
			node, err = r.routeByTool(o, c)
			return node, r.unlessPaused(node, err)
		}
		return "", err
	}
	if ownership != sessions.OwnedElsewhere {
		return "", ownership.Refuse(c.req.Session, owner)
	}
	return owner.Node, r.forward(o, c, forwardTarget{node: owner.Node, epoch: epoch, pool: c.req.Pool})
}

// unlessPaused turns the registry's refusal of a new session into draining, if this node has paused for an
// upgrade. A request that tried again here would keep that upgrade waiting until its deadline.
func (r *routes) unlessPaused(node string, err error) error {
	if node == "" && errdefs.ReasonOf(err) == errdefs.Fenced && !errdefs.MayHaveRun(err) && r.host.life.IsLeaving() {
		return driver.Draining()
	}
	return err
}

// runHere runs the call on this node. A call that was on another node before is forwarded
// to this one, and so runs as a new Call.
func (r *routes) runHere(o opening, c *Call) error {
	if err := r.host.callIDs.AwaitArrivals(o.wait, &c.req); err != nil {
		return err
	}
	if c.wasRemote() {
		return r.forward(o, c, forwardTarget{pool: c.req.Pool})
	}
	return c.openHere(o)
}

// wasRemote reports whether the call was on another node and has no target here. Its fields
// may be read concurrently since then, so it can't get a target any more.
func (c *Call) wasRemote() bool { return !c.hasTarget() && c.attempt.Load() != nil }

// mayTryAgain reports whether a call that no node has started is to be tried again: it
// hasn't run, or it may run twice. node is the node that refused it; empty: this node.
func (c *Call) mayTryAgain(node string, err error) bool {
	if !shouldLookAgain(node, err) {
		return false
	}
	if !errdefs.MayHaveRun(err) || c.mayRepeatID(err) {
		return true
	}
	return c.idempotent() && !c.req.Input && c.rerun()
}
