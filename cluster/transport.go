package cluster

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Transport is how a node reaches other nodes, and how they reach it. It's an interface of
// connections, not of messages: encryption, ports and identities belong to its maker, and tests can
// cut and slow real bytes. The transport makes sure of the identity of both ends. The node closes what
// it listens on.
type Transport struct {
	// Raft carries Raft's messages; its Addr is the address that other nodes are told. It must reach
	// the node itself as well.
	Raft raft.StreamLayer
	// RPC accepts what other nodes dial with Dial.
	RPC net.Listener
	// Dial connects to the RPC of a node at an address. id is empty when it isn't
	// known which node is there; otherwise it must be that node.
	Dial func(ctx context.Context, id, address string) (net.Conn, error)
	// Services registers what else nodes ask of each other, and may be nil. These services share the
	// connections, and get them from [Node.Dial].
	Services func(grpc.ServiceRegistrar)
	// Credentials tell those services which node calls, from the connection that RPC accepts. If
	// Credentials is nil, the services aren't told. The credentials needn't secure anything.
	Credentials credentials.TransportCredentials
}

// Join says how a node without a registry becomes a member of a cluster.
type Join struct {
	Addresses []string // of any members, tried in turn
	Token     string   // shows that the node may join
}

// raftTimeout bounds one of Raft's messages.
const raftTimeout = 2 * time.Second

func (t *Transport) validate() error {
	if t == nil {
		return nil
	}
	if t.Raft != nil && t.RPC != nil && t.Dial != nil {
		return nil
	}
	return errdefs.New(errdefs.InvalidConfig, "a transport needs Raft, RPC and Dial")
}

// close closes the listeners of a transport that the node never came to use.
func (t *Transport) close() {
	if t != nil {
		_ = t.RPC.Close() // what never served has nothing to lose
		_ = t.Raft.Close()
	}
}

func (t *Transport) address() string { return t.Raft.Addr().String() }

// raftTransport is Raft's own transport over the connections of Transport.Raft. addresses says where a
// node is now. The transport has no pipelines: a pipeline's decoder may give up while its sender waits
// for it, which blocks that goroutine and Raft's shutdown for ever. A node has one entry under way at
// a time, and a leader sends many in one message, so pipelines gain nothing.
func (n *Node) raftTransport(addresses raft.ServerAddressProvider) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider: addresses, Stream: n.cfg.Transport.Raft, Logger: quietLog(n.log),
		MaxPool: 3, Timeout: n.timing.scale(raftTimeout), MsgpackUseNewTimeFormat: true,
		MaxRPCsInFlight: 1, // no pipelines
	})
}
