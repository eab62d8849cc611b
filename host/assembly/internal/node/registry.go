package node

import (
	"context"
	"crypto/rand"
	"net"
	"os"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// OpenRegistry opens the node's registry. A new node blocks until its cluster has accepted it; ctx
// bounds that. The caller closes the registry before it calls Stop.
func (n *Node) OpenRegistry(ctx context.Context) (*cluster.Node, error) {
	cfg := n.registryConfig()
	cfg.Background = n.isMember // a new node must be accepted before it goes on
	registry, err := cluster.Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	n.self.Store(registry)
	return registry, nil
}

// registry is nil until OpenRegistry has succeeded. The port answers before that.
func (n *Node) registry() *cluster.Node { return n.self.Load() }

func (n *Node) registryConfig() cluster.Config {
	k := n.cfg.Knobs
	cfg := cluster.Config{
		Dir: n.cfg.Dir, Node: k.Node, MaxSessions: k.MaxSessions, Logger: n.cfg.Logger, Join: n.join, Expect: k.BootstrapExpect,
		Transport: &cluster.Transport{
			Raft: n.link.Raft(n.idAt), RPC: n.link.Nodes(), Services: n.registerPeerServices, Credentials: link.Credentials(),
			Dial: func(ctx context.Context, id, address string) (net.Conn, error) {
				return n.link.DialNode(ctx, address, id)
			},
		},
		Token: rand.Text(), // matches no join: only tokens from NewToken let a node in
		API:   n.link.Addr(), Machine: n.cfg.Machine, Process: ownProcess(),
		Gone:   func(p driver.Process) bool { return proc.Gone(proc.ID{PID: p.PID, Start: p.StartTime}) },
		Timing: k.Timing, RehomeAfter: k.RehomeAfter, Pools: n.leaseFeed.room, OnLease: n.leaseFeed.onLease, OnOwner: n.leaseFeed.onOwner,
		OnOverrides: n.cfg.OnOverrides, Clock: n.leaseFeed.clock, StoreFull: func() bool { return n.storeTrouble() != nil },
		AwaitsVoters: n.voterWait.isLacking.Load,
		OnEvents:     n.events.add, OnDisk: n.onDisk, StallAllowance: k.StallAllowance, RemoveAfter: k.RemoveAfter,
	}
	if !n.cfg.Named {
		cfg.Node = n.link.Addr()
	}
	if n.formation != nil {
		cfg.Discover = n.formation.Discovered
	}
	return cfg
}

// registerPeerServices adds the services that other nodes call to the node's own.
func (n *Node) registerPeerServices(r grpc.ServiceRegistrar) {
	n.register(r)
	n.relay.Register(r)
	rpc.RegisterClusterView(r, view{n})
	if n.cfg.Services != nil {
		n.cfg.Services(r)
	}
}

// dialDirectly never goes through a third node.
func (n *Node) dialDirectly(ctx context.Context, id string) (grpc.ClientConnInterface, error) {
	if self := n.self.Load(); self != nil {
		return self.Dial(ctx, id)
	}
	return nil, errNotMember()
}

// idAt returns the id of the node at an address; empty: unknown.
func (n *Node) idAt(address raft.ServerAddress) string {
	if self := n.self.Load(); self != nil {
		return self.NodeAt(string(address))
	}
	return ""
}

func ownProcess() driver.Process {
	id, err := proc.Identify(os.Getpid())
	if err != nil {
		return driver.Process{PID: os.Getpid()}
	}
	return driver.Process{PID: id.PID, StartTime: id.Start}
}
