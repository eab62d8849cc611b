package node

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// ConfigureAPI lets the API show and change the cluster, and send clients to other nodes.
func (n *Node) ConfigureAPI(cfg *rpc.Config) {
	cfg.Cluster.View, cfg.Cluster.Admin = view{n}, admin{n}
	cfg.Owner, cfg.OtherNodes = n.ownerOf, n.otherNodes
}

// ClusterView shows the cluster as this node sees it.
func (n *Node) ClusterView() rpc.ClusterView { return view{n} }

// ownerOf tells where clients reach the owner of a session; empty: the owner is this node, or
// unknown.
func (n *Node) ownerOf(id driver.SessionID) string {
	registry := n.registry()
	owner, _, err := registry.Owner(context.Background(), id) // from memory
	if err != nil || owner.Node == registry.ID() {
		return ""
	}
	return registry.API(owner.Node)
}

// otherNodes tells where clients reach the other nodes that are up.
func (n *Node) otherNodes() (all []string) {
	registry := n.registry()
	for _, m := range registry.Members() { // from memory
		if m.ID != registry.ID() && m.Serves() && m.API != "" {
			all = append(all, m.API)
		}
	}
	return all
}
