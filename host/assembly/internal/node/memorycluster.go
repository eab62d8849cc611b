package node

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// MemoryCluster shows the cluster to the store of the sessions' memory. The registry must be open.
func (n *Node) MemoryCluster() memorystore.Cluster { return memoryCluster{n.registry()} }

// UseMemoryStore lets the cluster's status tell of the sessions' memory.
func (n *Node) UseMemoryStore(s *memorystore.Store) { n.store.Store(s) }

// addMemory adds the census of copies to this node's view, why their repair fails, and what can't be loaded.
func (n *Node) addMemory(c *members.Cluster) {
	store := n.store.Load()
	if store == nil {
		return
	}
	census, byNode := store.Census()
	c.Memory = census
	for i := range c.Nodes {
		c.Nodes[i].Copies = byNode[c.Nodes[i].ID]
	}
	if census.Unloadable > 0 && n.isBound.Load() { // MemoryStats reads all sessions.
		if text, hint := n.engine.MemoryStats().UnloadableWarning(); text != "" {
			c.Warnings = append(c.Warnings, members.Warning{Kind: "memory_unloadable", Node: c.Self, Text: text, Hint: hint})
		}
	}
	if err := store.RepairTrouble(); err != nil {
		cause := errdefs.Of(err)
		c.Warnings = append(c.Warnings, members.Warning{
			Kind: replicated.ReportRepairFails, Node: c.Self, Text: "the repair of copies can't go on: " + cause.Message, Hint: cmp.Or(cause.Hint, "look at that node's log"),
		})
	}
}

type memoryCluster struct{ registry *cluster.Node }

// ID implements memorystore.Cluster.
func (c memoryCluster) ID() string { return c.registry.ID() }

// Members implements memorystore.Cluster.
func (c memoryCluster) Members() []memorystore.Member {
	var all []memorystore.Member
	voters, records := c.registry.Voters(), c.registry.Records()
	for _, m := range c.registry.Members() {
		if m.Status != fsm.StatusLeft {
			all = append(all, memorystore.Member{
				ID: m.ID, Name: m.Name, Machine: m.Machine.Machine, Incarnation: m.Incarnation,
				State: stateOf(m), IsPausing: m.Status == fsm.StatusPausing, IsVoter: slices.Contains(voters, m.ID),
				Zone: replicated.ZoneOf(records, m.ID), HasDrain: replicated.HasDrain(records, m.ID),
			})
		}
	}
	return all
}

func stateOf(m fsm.Member) memorystore.State {
	switch {
	case m.Status == fsm.StatusUp:
		return memorystore.Up
	case m.Serves():
		return memorystore.Stopping
	default:
		return memorystore.Down
	}
}

// HasPool implements memorystore.Cluster.
func (c memoryCluster) HasPool(node, pool string) bool {
	return slices.ContainsFunc(c.registry.NodeTools(), func(t driver.NodeTool) bool { return t.Node == node && t.Pool == pool })
}

// Dial implements memorystore.Cluster.
func (c memoryCluster) Dial(ctx context.Context, node string) (grpc.ClientConnInterface, error) {
	return c.registry.Dial(ctx, node)
}
