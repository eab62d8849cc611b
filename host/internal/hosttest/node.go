package hosttest

import (
	"cmp"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Node is a member of a [Cluster], as its engine sees it. It implements registry.Registry.
// [Node.Peers] is its driver.Peers. It has a
// lease until a test ends it.
type Node struct {
	*registry.Local // shared by all nodes; it keeps the records without their owners

	// OnOwner is called for each session that the node gets or loses, one after the
	// other. Set it before the first session is opened. May be nil.
	OnOwner func(driver.OwnerChange)
	// OnPublish runs when the node publishes its tools. Its error refuses them. May be
	// nil.
	OnPublish func([]driver.OfferedTool) error

	cluster   *Cluster
	id        string
	link      *link
	notifying sync.Mutex // held around calls of OnOwner

	// guarded by the cluster's mutex
	changes   []driver.OwnerChange // that OnOwner isn't told of yet
	self      driver.Owner
	holds     bool
	notReady  bool
	down      bool
	draining  bool
	engine    *host.Host
	tools     []driver.OfferedTool
	published int
	room      map[string]int
	stale     map[driver.SessionID]staleOwner
}

// staleOwner is what a node that lags behind believes to be a session's owner. If epoch is zero, the node
// doesn't know the session.
type staleOwner struct {
	owner driver.Owner
	epoch uint64
}

// notify calls OnOwner for all changes, in their order and one at a time.
func (n *Node) notify() {
	n.notifying.Lock()
	defer n.notifying.Unlock()
	for {
		n.cluster.mu.Lock()
		changes := n.changes
		n.changes = nil
		n.cluster.mu.Unlock()
		if len(changes) == 0 {
			return
		}
		for _, c := range changes {
			if n.OnOwner != nil {
				n.OnOwner(c)
			}
		}
	}
}

// Serve sets the engine of the node. If h is nil, other nodes can't reach the node.
func (n *Node) Serve(h *host.Host) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.engine = h
}

// SetLease gives the node a lease, or ends it.
func (n *Node) SetLease(holds bool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.holds = holds
}

// SetReady says whether the node's registry has caught up. Until then it has no lease,
// and requests about sessions and processes fail with no_quorum.
func (n *Node) SetReady(ready bool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.holds = ready
	n.notReady = !ready
}

// checkReady fails before the registry has caught up. The caller holds the cluster's
// mutex.
func (n *Node) checkReady() error {
	if n.notReady {
		return errdefs.New(errdefs.NoQuorum, "node %s knows nothing yet", n.id)
	}
	return nil
}

// SetDown says whether the other nodes believe the node to be dead. Its sessions stay
// until a test moves them.
func (n *Node) SetDown(down bool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.down = down
	n.holds = n.holds && !down
}

// SetDraining says whether the node gets no new sessions and offers no tools. It keeps the
// sessions that it has.
func (n *Node) SetDraining(draining bool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.draining = draining
}

// Register gives the node a new incarnation and a lease, as a restart does.
func (n *Node) Register() driver.Owner {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.self = n.cluster.register(n.id)
	n.holds = true
	n.down = false
	return n.self
}

// Published counts how often the node has published its tools.
func (n *Node) Published() int {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	return n.published
}

// Lag makes the node believe until CatchUp that owner has a session at an epoch. With
// epoch zero it doesn't know the session. Only the method Owner lags.
func (n *Node) Lag(id driver.SessionID, owner *Node, epoch uint64) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if n.stale == nil {
		n.stale = map[driver.SessionID]staleOwner{}
	}
	b := staleOwner{epoch: epoch}
	if owner != nil {
		b.owner = owner.self
	}
	n.stale[id] = b
}

// CatchUp ends every Lag.
func (n *Node) CatchUp() {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.stale = nil
}

// up returns the node that is up under an incarnation, or nil if there is none.
func (c *Cluster) up(as driver.Owner) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[as.Node]; n != nil && !n.down && n.self == as {
		return n
	}
	return nil
}

// SetRoom bounds the sessions of a pool that the node has room for. Other pools have no
// bound.
func (n *Node) SetRoom(pool string, sessions int) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if n.room == nil {
		n.room = map[string]int{}
	}
	n.room[pool] = sessions
}

// others lists the nodes that take new sessions, except for n, sorted. The caller holds the mutex.
func (c *Cluster) others(n *Node) (list []*Node) {
	for _, x := range c.nodes {
		if x != n && !x.down && !x.draining {
			list = append(list, x)
		}
	}
	slices.SortFunc(list, func(a, b *Node) int { return cmp.Compare(a.id, b.id) })
	return list
}
