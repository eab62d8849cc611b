package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// HasFullStore reports whether a node, which may be this node, has no room for checkpoints. It does no I/O.
func (l *Lifecycle) HasFullStore(node string) bool {
	return l.registry.HasFullStore(node)
}

// WithRoom returns the offers of the nodes that have room for checkpoints.
func (l *Lifecycle) WithRoom(offers []driver.NodeTool) []driver.NodeTool {
	return slices.DeleteFunc(slices.Clone(offers), func(t driver.NodeTool) bool { return l.HasFullStore(t.Node) })
}

// PreferRoom filters the offers for a call that has no session, or opens a new session. For a new session it returns the
// offers of nodes with room for checkpoints, if there are any. Otherwise it returns all offers.
func (l *Lifecycle) PreferRoom(r *driver.Request, offers []driver.NodeTool) []driver.NodeTool {
	if r.Session == "" {
		return offers
	}
	if roomy := l.WithRoom(offers); len(roomy) > 0 {
		return roomy
	}
	return offers
}

// UsableRoom returns a copy of nodes in which each node without room for checkpoints has no room for sessions either.
func (l *Lifecycle) UsableRoom(nodes []balance.NodeRoom) []balance.NodeRoom {
	usable := slices.Clone(nodes)
	for i, n := range nodes {
		if !l.HasFullStore(n.Node) {
			continue
		}
		usable[i].Pools = map[string]uint32{}
		for pool := range n.Pools {
			usable[i].Pools[pool] = 0
		}
	}
	return usable
}
