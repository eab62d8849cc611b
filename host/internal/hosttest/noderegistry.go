package hosttest

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Self implements driver.OwnerRegistry.
func (n *Node) Self() (self driver.Owner, holds bool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	return n.self, n.holds
}

// Owner implements driver.OwnerRegistry.
func (n *Node) Owner(ctx context.Context, id driver.SessionID) (owner driver.Owner, epoch uint64, err error) {
	n.cluster.mu.Lock()
	b, lags := n.stale[id]
	n.cluster.mu.Unlock()
	if lags && b.epoch == 0 {
		return driver.Owner{}, 0, errdefs.New(errdefs.SessionNotFound, "no session %q yet", id)
	}
	if lags {
		return b.owner, b.epoch, nil
	}
	record, err := n.Session(ctx, id)
	return record.Owner, record.Epoch, err
}

// MoveSession implements driver.OwnerRegistry.
func (n *Node) MoveSession(ctx context.Context, id driver.SessionID, from uint64, to driver.Owner) (driver.Session, error) {
	next := n.cluster.up(to)
	if next == nil {
		return driver.Session{}, errdefs.New(errdefs.Fenced, "node %s isn't up as %d", to.Node, to.Incarnation)
	}
	return n.cluster.move(ctx, id, from, next)
}

// Place implements driver.OwnerRegistry. It takes in turn the nodes that have room.
func (n *Node) Place(_ context.Context, pool string, want int) ([]driver.Owner, error) {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	given := map[*Node]int{}
	var placed []driver.Owner
	for len(placed) < want {
		before := len(placed)
		for _, x := range c.others(n) {
			room, bounded := x.room[pool]
			if len(placed) < want && (!bounded || given[x] < room) {
				given[x]++
				placed = append(placed, x.self)
			}
		}
		if len(placed) == before {
			break
		}
	}
	return placed, nil
}

// OtherOwners implements driver.NodeRegistry.
func (n *Node) OtherOwners() (all []driver.Owner) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	for _, other := range n.cluster.others(n) {
		all = append(all, other.self)
	}
	return all
}

// OpenSession implements driver.Registry. It fails with fenced if the node has no
// lease.
func (n *Node) OpenSession(ctx context.Context, s driver.Session) (driver.Session, error) {
	c := n.cluster
	c.mu.Lock()
	if !n.holds {
		c.mu.Unlock()
		return driver.Session{}, errdefs.New(errdefs.Fenced, "node %s has no lease", n.id)
	}
	_, missing := c.sessions.Session(ctx, s.ID)
	record, err := c.sessions.OpenSession(ctx, s)
	opened := err == nil && missing != nil
	if opened {
		c.owners[s.ID] = n.self
		record.Owner = n.self
		n.changes = append(n.changes, driver.OwnerChange{Session: record, Owner: n.self, Mine: true})
	}
	record.Owner = c.owners[s.ID]
	c.mu.Unlock()
	n.notify()
	return record, err
}

// Session implements driver.Registry.
func (n *Node) Session(ctx context.Context, id driver.SessionID) (driver.Session, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if err := n.checkReady(); err != nil {
		return driver.Session{}, err
	}
	record, err := n.cluster.sessions.Session(ctx, id)
	if err == nil {
		record.Owner = n.cluster.owners[id]
	}
	return record, err
}

// BindSession implements driver.Registry.
func (n *Node) BindSession(ctx context.Context, id driver.SessionID, home driver.WorkerID, from uint64) (driver.Session, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	record, err := n.cluster.sessions.BindSession(ctx, id, home, from)
	if err == nil {
		record.Owner = n.cluster.owners[id]
	}
	return record, err
}

// CloseSession implements driver.Registry.
func (n *Node) CloseSession(ctx context.Context, id driver.SessionID, expired bool) error {
	c := n.cluster
	c.mu.Lock()
	owner := c.nodes[c.owners[id].Node]
	err := c.sessions.CloseSession(ctx, id, expired)
	if err == nil && owner != nil {
		delete(c.owners, id)
		owner.changes = append(owner.changes, driver.OwnerChange{Session: driver.Session{ID: id}})
	}
	c.mu.Unlock()
	if owner != nil {
		owner.notify()
	}
	return err
}

// Sessions implements driver.Registry.
func (n *Node) Sessions(ctx context.Context) ([]driver.Session, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if err := n.checkReady(); err != nil {
		return nil, err
	}
	all, err := n.cluster.sessions.Sessions(ctx)
	for i := range all {
		all[i].Owner = n.cluster.owners[all[i].ID]
	}
	return all, err
}

// Processes implements driver.ProcessRegistry.
func (n *Node) Processes(ctx context.Context) ([]driver.ProcessRecord, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if err := n.checkReady(); err != nil {
		return nil, err
	}
	return n.MemoryRegistry.Processes(ctx)
}

// ClaimProcess implements driver.ProcessRegistry.
func (n *Node) ClaimProcess(ctx context.Context, p driver.ProcessRecord) (driver.ProcessRecord, error) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if err := n.checkReady(); err != nil {
		return driver.ProcessRecord{}, err
	}
	return n.MemoryRegistry.ClaimProcess(ctx, p)
}

// Serves implements driver.NodeRegistry.
func (n *Node) Serves(node string) bool {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	x := n.cluster.nodes[node]
	return x != nil && !x.down
}

// PublishTools implements driver.ToolRegistry.
func (n *Node) PublishTools(_ context.Context, tools []driver.OfferedTool) error {
	if n.OnPublish != nil {
		if err := n.OnPublish(tools); err != nil {
			return err
		}
	}
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	n.tools = slices.Clone(tools)
	n.published++
	return nil
}

// NodeTools implements driver.ToolRegistry.
func (n *Node) NodeTools() (list []driver.NodeTool) {
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	for _, x := range n.cluster.others(n) {
		for _, t := range x.tools {
			list = append(list, driver.NodeTool{OfferedTool: t, Node: x.id})
		}
	}
	slices.SortStableFunc(list, func(a, b driver.NodeTool) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Pool, b.Pool), cmp.Compare(a.Node, b.Node))
	})
	return list
}

// Left implements driver.OwnerRegistry.
func (n *Node) Left(id driver.SessionID) driver.Left {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if s, err := c.sessions.Session(context.Background(), id); err != nil || s.Home != "" {
		return driver.Left{}
	}
	return c.left[id]
}

// OtherNodes implements driver.NodeRegistry. It lists the nodes that offer tools.
func (n *Node) OtherNodes() (nodes []string) {
	for _, t := range n.NodeTools() {
		nodes = append(nodes, t.Node)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
