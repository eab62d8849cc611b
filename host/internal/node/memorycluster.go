package node

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/memorystore"
)

// MemoryCluster shows the cluster to the store of the sessions' memory. The registry must be open.
func (n *Node) MemoryCluster() memorystore.Cluster { return memoryCluster{n.registry()} }

type memoryCluster struct{ registry *cluster.Node }

// ID implements memorystore.Cluster.
func (c memoryCluster) ID() string { return c.registry.ID() }

// Members implements memorystore.Cluster.
func (c memoryCluster) Members() []memorystore.Member {
	var all []memorystore.Member
	voters := c.registry.Voters()
	for _, m := range c.registry.Members() {
		if m.Status != cluster.StatusLeft {
			all = append(all, memorystore.Member{
				ID: m.ID, Name: m.Name, Machine: m.Machine.Machine, Incarnation: m.Incarnation,
				State: stateOf(m), IsPausing: m.Status == cluster.StatusPausing, IsVoter: slices.Contains(voters, m.ID),
			})
		}
	}
	return all
}

func stateOf(m cluster.Member) memorystore.State {
	switch {
	case m.Status == cluster.StatusUp:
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
