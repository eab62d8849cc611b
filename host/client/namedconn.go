package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/host/internal/doors/policy"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// learnInterval is the time between two looks for nodes that have joined the host's cluster.
const learnInterval = time.Minute

// namedConn is the connection to the only host that the program has named. If that's a node
// of a cluster, the client learns where the others are. A request that any node can answer
// goes to them when the host doesn't answer. Other requests are about this host, and always go there.
type namedConn struct {
	*hostConn

	address string
	dial    func(address string, several bool) (*grpc.ClientConn, error)
	cluster atomic.Pointer[clusterConn] // nil: no other node is known
}

var _ connection = (*namedConn)(nil)

func newNamedConn(address string, dial func(string, bool) (*grpc.ClientConn, error)) (*namedConn, error) {
	host, err := newHostConn(address, func() (*grpc.ClientConn, error) { return dial(address, onlyHost) })
	if err != nil {
		return nil, err
	}
	return &namedConn{hostConn: host, address: address, dial: dial}, nil
}

// mayLearn reports whether the client may reach other nodes. A client that uses a Unix socket
// has no certificate for them.
func (c *namedConn) mayLearn() bool { return !strings.HasPrefix(c.address, "unix:") }

// learn notes where other nodes are. It returns the connection to all of them when it's new,
// and nil otherwise. Only one goroutine at a time calls it.
func (c *namedConn) learn(others []string) *clusterConn {
	if len(others) == 0 || !c.mayLearn() {
		return nil
	}
	known := c.cluster.Load()
	if known != nil {
		known.addAll(others)
		return nil
	}
	known, err := newClusterConn([]string{c.address}, c.dial)
	if err != nil {
		return nil // the host itself serves on
	}
	known.preferred = known.nodes[0]
	known.addAll(others)
	c.cluster.Store(known)
	return known
}

// addAll adds nodes, as far as there's room for them.
func (c *clusterConn) addAll(addresses []string) {
	for _, a := range addresses {
		if _, err := c.add(address(a)); err != nil {
			return
		}
	}
}

// Invoke implements grpc.ClientConnInterface.
func (c *namedConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	if all := c.cluster.Load(); all != nil && anyNodeAnswers(method) {
		return all.Invoke(ctx, method, args, reply, opts...)
	}
	return c.hostConn.Invoke(ctx, method, args, reply, opts...)
}

// NewStream implements grpc.ClientConnInterface.
func (c *namedConn) NewStream(ctx context.Context, desc *grpc.StreamDesc, method string, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	if all := c.cluster.Load(); all != nil && anyNodeAnswers(method) {
		return all.NewStream(ctx, desc, method, opts...)
	}
	return c.hostConn.NewStream(ctx, desc, method, opts...)
}

// Close implements io.Closer.
func (c *namedConn) Close() error {
	err := c.hostConn.Close()
	if all := c.cluster.Load(); all != nil {
		err = errors.Join(err, all.Close())
	}
	return err
}

// anyNodeAnswers reports whether a request gets the same answer from each node.
func anyNodeAnswers(method string) bool {
	return policy.Of(method).GetAnswerer() == snakepitv1.OperationPolicy_ANSWERER_ANY_NODE
}

// learnNodes looks for further nodes of the host's cluster until the client is closed.
func (c *Client) learnNodes(host *namedConn) {
	tick := time.NewTicker(learnInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if st, err := c.Status(c.ctx()); err == nil { // else the host is away, and the next look may find it
				c.noteNodes(host, st)
			}
		case <-c.ctx().Done():
			return
		}
	}
}

// noteNodes notes the nodes that a host has told of.
func (c *Client) noteNodes(host *namedConn, st *snakepitv1.StatusResponse) {
	if all := host.learn(st.GetOtherNodes()); all != nil {
		c.nodes.Store(all)
		c.serving.Go(func() { all.probeSilent(c.ctx()) })
	}
}
