package hosttest

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
)

// Cluster is what several engines in one program share: the owner of each session, the
// tools of each node, and the connections between the nodes. It's all in memory and
// works inside a testing/synctest bubble. Nothing happens by itself: a test makes
// failovers too.
type Cluster struct {
	calls sync.WaitGroup // running between nodes

	mu           sync.Mutex // guards all below, and the fields of nodes that say so
	sessions     *registry.Local
	owners       map[driver.SessionID]driver.Owner
	left         map[driver.SessionID]driver.Left
	nodes        map[string]*Node
	incarnations uint64
}

// NewCluster returns a cluster without nodes.
func NewCluster() *Cluster {
	return &Cluster{sessions: registry.NewLocal(0), owners: map[driver.SessionID]driver.Owner{}, left: map[driver.SessionID]driver.Left{}, nodes: map[string]*Node{}}
}

// Add adds a node. It's up, has a lease, and has room for sessions of all pools.
func (c *Cluster) Add(id string) *Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := &Node{Local: c.sessions, cluster: c, id: id, link: newLink(), holds: true}
	n.self = c.register(id)
	c.nodes[id] = n
	return n
}

func (c *Cluster) register(id string) driver.Owner {
	c.incarnations++
	return driver.Owner{Node: id, Incarnation: c.incarnations}
}

// Wait returns once no call between the nodes is running.
func (c *Cluster) Wait() { c.calls.Wait() }

// Rehome gives a session to another node as a failover does. The registry remembers its
// last home.
func (c *Cluster) Rehome(ctx context.Context, id driver.SessionID, to *Node) (driver.Session, error) {
	c.mu.Lock()
	was, err := c.sessions.Session(ctx, id)
	if err == nil && was.Home != "" {
		c.left[id] = driver.Left{Owner: c.owners[id], Home: was.Home}
	}
	c.mu.Unlock()
	if err != nil {
		return driver.Session{}, err
	}
	return c.move(ctx, id, was.Epoch, to)
}

// Move gives a session to another node as a planned move does: it gets a new epoch and
// no home. Both nodes are told.
func (c *Cluster) Move(ctx context.Context, id driver.SessionID, to *Node) (driver.Session, error) {
	return c.move(ctx, id, 0, to)
}

// move changes the owner of a session whose epoch is at. If at is zero, any epoch will do.
func (c *Cluster) move(ctx context.Context, id driver.SessionID, at uint64, to *Node) (driver.Session, error) {
	record, from, err := c.give(ctx, id, at, to)
	if err != nil {
		return driver.Session{}, err
	}
	if from != nil {
		from.notify()
	}
	to.notify()
	return record, nil
}

func (c *Cluster) give(ctx context.Context, id driver.SessionID, at uint64, to *Node) (record driver.Session, from *Node, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	record, err = c.sessions.Session(ctx, id)
	if err != nil {
		return driver.Session{}, nil, err
	}
	record, err = c.sessions.BindSession(ctx, id, "", cmp.Or(at, record.Epoch))
	if err != nil {
		return driver.Session{}, nil, err
	}
	from = c.nodes[c.owners[id].Node]
	c.owners[id] = to.self
	record.Owner = to.self
	if from != nil && from != to {
		from.changes = append(from.changes, driver.OwnerChange{Session: record, Owner: record.Owner})
	}
	to.changes = append(to.changes, driver.OwnerChange{Session: record, Owner: record.Owner, Mine: true})
	return record, from, nil
}

// Owned lists the sessions of a node, sorted.
func (c *Cluster) Owned(n *Node) (ids []driver.SessionID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, owner := range c.owners {
		if owner.Node == n.id {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
