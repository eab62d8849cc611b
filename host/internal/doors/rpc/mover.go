package rpc

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// defaultMoveWait is the value of Rebalance.Wait where that is zero.
const defaultMoveWait = 30 * time.Second

// Mover moves sessions between the nodes of a cluster. Engine and View belong to one of
// these nodes.
type Mover struct {
	Engine *host.Host
	View   ClusterView
}

// Rebalance says which sessions are evened out, and how.
type Rebalance struct {
	Pool    string                     // empty: each pool
	DryRun  bool                       // plan, and move nothing
	Wait    time.Duration              // for the running calls of a session; zero: 30 s
	Planned func(balance.Balance)      // gets the plan; may be nil
	Done    func(balance.Shift, error) // gets the result of each move, one at a time; may be nil
}

// MoveSession has the owner of a session hand it over to a node. It blocks until the
// session has moved, and waits for its running calls; ctx bounds that. It returns the
// node that had the session, which is the given node if there was nothing to move.
//
// Errors: invalid_arguments for an unknown node; conflict for a node that gets no
// sessions; host_unreachable and unimplemented for a node that doesn't say whether it
// has room; those of host.Host.MoveSession.
func (m Mover) MoveSession(ctx context.Context, id driver.SessionID, node string) (from string, err error) {
	c := m.View.View()
	n, known := c.Node(node)
	if !known {
		return "", errdefs.New(errdefs.InvalidArguments, "no node %q is known", names.Cut(node))
	}
	owner, err := m.Engine.SessionOwner(ctx, id)
	if err != nil {
		return "", withWhere(err, c.Self, id)
	}
	to := balance.NodeRoom{Owner: ownerOf(n)}
	if owner.Node != node { // a session that is there already needs no room
		if to, err = m.room(ctx, c, n); err != nil {
			return "", withWhere(err, n.ID, id)
		}
	}
	owner, err = m.Engine.MoveSession(ctx, id, to)
	return owner.Node, err
}

// withWhere adds node and session to an error that doesn't say where it comes from.
func withWhere(err error, node string, id driver.SessionID) error {
	e := *errdefs.Of(err)
	return e.At(errdefs.Where{Node: node, Session: string(id)})
}

func ownerOf(n members.Node) driver.Owner {
	return driver.Owner{Node: n.ID, Incarnation: n.Incarnation}
}

// room asks a node how many sessions it has room for.
func (m Mover) room(ctx context.Context, c members.Cluster, n members.Node) (balance.NodeRoom, error) {
	room := balance.NodeRoom{Owner: ownerOf(n)}
	if why := whyNotEligible(n); why != "" {
		e := errdefs.New(errdefs.Conflict, "node %q %s: it gets no sessions", n.ID, why)
		e.Hint = "`snakepit cluster status` lists those that are up; a node that pauses for an upgrade is soon up again"
		return room, e
	}
	if n.ID == c.Self {
		room.Pools = m.Engine.Peer().Room()
		return room, nil
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	conn, err := m.View.Dial(ctx, n.ID)
	if err != nil {
		return room, errdefs.Wrap(errdefs.HostUnreachable, err, "node %q", n.ID)
	}
	w, err := snakepitv1.NewPeerClient(conn).Room(ctx, &snakepitv1.PeerRoomRequest{})
	if err == nil {
		room.Pools = w.GetPools()
		return room, nil
	}
	return room, errdefs.Wrap(errdefs.HostUnreachable, err, "node %q doesn't answer", n.ID)
}

// whyNotEligible says why a node gets no sessions; empty: it gets some.
func whyNotEligible(n members.Node) string {
	switch {
	case !n.Member:
		return "is no member any more"
	case n.Status != "up":
		return "is " + n.Status
	}
	return ""
}

// Rebalance moves sessions until, in each pool, the numbers of sessions of any two
// nodes that are up differ by one at most. It blocks until the last move has ended. A
// failed move doesn't stop the others, and isn't an error. When ctx ends no further
// move begins. Errors: pool_not_found where no node that is up has the pool; those of
// host.Host.Shift.
func (m Mover) Rebalance(ctx context.Context, r Rebalance) error {
	rooms, out := m.rooms(ctx)
	if r.Pool != "" && !anyHasPool(r.Pool, rooms) {
		return errdefs.New(errdefs.PoolNotFound, "no node that answers has a pool named %q", names.Cut(r.Pool))
	}
	b, err := m.Engine.Balance(ctx, r.Pool, rooms)
	if err != nil {
		return err
	}
	b.LeftOut = out
	if r.Planned != nil {
		r.Planned(b)
	}
	if r.DryRun {
		return nil
	}
	return m.Engine.Shift(ctx, b.Shifts, cmp.Or(r.Wait, defaultMoveWait), r.Done)
}

func anyHasPool(pool string, rooms []balance.NodeRoom) bool {
	for _, n := range rooms {
		if _, has := n.Pools[pool]; has {
			return true
		}
	}
	return false
}

// rooms asks all nodes at once. out are the members that get no sessions.
func (m Mover) rooms(ctx context.Context) (rooms []balance.NodeRoom, out []balance.LeftOut) {
	c := m.View.View()
	found := make([]balance.NodeRoom, len(c.Nodes))
	errs := make([]error, len(c.Nodes))
	var asking sync.WaitGroup
	for i, n := range c.Nodes {
		asking.Go(func() { found[i], errs[i] = m.room(ctx, c, n) })
	}
	asking.Wait()
	for i, n := range c.Nodes {
		switch {
		case errs[i] == nil:
			rooms = append(rooms, found[i])
		case n.Member:
			out = append(out, balance.LeftOut{Node: n.ID, Why: cmp.Or(whyNotEligible(n), "doesn't answer")})
		}
	}
	return rooms, out
}

// deadlineMargin is how long before its deadline a request stops waiting. The caller
// then gets the request's own error, which says what it waited for.
const deadlineMargin = 100 * time.Millisecond

// beforeDeadline returns a context that ends a little before its parent's deadline.
func beforeDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	end, has := ctx.Deadline()
	if !has {
		return context.WithCancel(ctx)
	}
	left := time.Until(end)
	return context.WithTimeout(ctx, left-min(deadlineMargin, left/4))
}

// AnnounceSession implements abilities.SessionAnnouncer.
func (p *peers) AnnounceSession(ctx context.Context, node string, id driver.SessionID, pool string) error {
	conn, err := p.conn(ctx, node)
	if err != nil {
		return err
	}
	w, err := snakepitv1.NewPeerClient(conn).Room(ctx, &snakepitv1.PeerRoomRequest{Arriving: string(id)})
	if err != nil {
		return peerError(ctx, node, err, hasNotRun)
	}
	return balance.NodeRoom{Owner: driver.Owner{Node: node}, Pools: w.GetPools()}.Takes(driver.Session{Pool: pool})
}
