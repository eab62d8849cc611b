package cluster

import (
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// peers has a connection to each node that was asked. The transport sees to it that the
// right node is at the other end and that the connection is private.
type peers struct {
	dial func(ctx context.Context, id, address string) (net.Conn, error)

	within  time.Duration // how long a dial or a probe may take
	cluster func() string // gives the id of this node's cluster; empty: none yet

	contactAge time.Duration // how long a node counts as reachable after it was last heard
	probes     sync.WaitGroup

	mu     sync.Mutex // guards all below, and the fields of conns
	conns  map[peer]*connection
	silent []*connection // over which a node gave no sign of life; calls may still run there
	closed bool
}

type peer struct{ id, address string }

// connection counts the questions under way, so that a question without an answer ends no other
// question.
type connection struct {
	*grpc.ClientConn

	asking  int
	dropped bool // the last question closes it
	contact *contact
}

func newPeers(t *Transport, pace timing, cluster func() string) *peers {
	return &peers{dial: t.Dial, within: pace.scale(askWait), contactAge: pace.scale(contactAge), cluster: cluster, conns: map[peer]*connection{}}
}

// conn gives the connection to a node, which connects when it's used.
func (p *peers) conn(to peer) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.connLocked(to)
	if err != nil {
		return nil, err
	}
	return c.ClientConn, nil
}

// connLocked is conn for callers that hold p.mu.
func (p *peers) connLocked(to peer) (*connection, error) {
	if p.closed {
		return nil, errdefs.New(errdefs.NoQuorum, "the node is closed")
	}
	if c := p.conns[to]; c != nil {
		return c, nil
	}
	last := newContact()
	conn, err := grpc.NewClient("passthrough:///"+to.address,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			raw, err := p.dial(ctx, to.id, to.address)
			if err != nil {
				return nil, err
			}
			return heardConn{raw, last}, nil
		}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           backoff.Config{BaseDelay: 50 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 250 * time.Millisecond},
			MinConnectTimeout: p.within,
		}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 2 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessage)),
		grpc.WithMaxHeaderListSize(errdefs.MaxHeaderList),
		grpc.WithDisableServiceConfig(),
		grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(4*window),
		grpc.WithChainUnaryInterceptor(p.sendClusterID),
	)
	if err != nil {
		return nil, err
	}
	p.forgetFormer(to)
	p.closeSilent()
	c := &connection{ClientConn: conn, contact: last}
	p.conns[to] = c
	return c, nil
}

// forgetFormer closes connections to addresses that a node had before, unless they're still up: calls
// may run over a connection that is up. p.mu is held.
func (p *peers) forgetFormer(to peer) {
	for other, c := range p.conns {
		sameNode := to.id != "" && other.id == to.id
		if sameNode && c.asking == 0 && c.GetState() != connectivity.Ready {
			delete(p.conns, other)
			_ = c.Close() // it's closed either way
		}
	}
}

// ask asks a node. A connection without an answer isn't used again: the node may have
// started elsewhere, or the network may have forgotten the connection.
func (p *peers) ask(ctx context.Context, to peer, do func(context.Context, snakepitv1.NodeClient) error) error {
	conn, err := p.begin(to)
	if err != nil {
		return err
	}
	answered := true
	err = do(ctx, snakepitv1.NewNodeClient(conn))
	if err != nil {
		err = errdefs.FromStatus(err)
		reason := errdefs.ReasonOf(err)
		answered = reason != errdefs.HostUnreachable && reason != errdefs.Deadline
	}
	p.end(to, conn, answered)
	return err
}

func (p *peers) begin(to peer) (*connection, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c, err := p.connLocked(to)
	if err == nil {
		c.asking++
	}
	return c, err
}

func (p *peers) end(to peer, c *connection, answered bool) {
	p.mu.Lock()
	c.asking--
	c.dropped = c.dropped || !answered
	if c.dropped && p.conns[to] == c {
		delete(p.conns, to)
	}
	unused := c.dropped && c.asking == 0
	p.mu.Unlock()
	if unused {
		_ = c.Close() // it's closed either way
	}
}

// disown forgets the connections that are up, so that close leaves them open.
func (p *peers) disown() {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.conns, func(_ peer, c *connection) bool { return c.GetState() == connectivity.Ready })
	p.silent = slices.DeleteFunc(p.silent, func(c *connection) bool { return c.GetState() == connectivity.Ready })
}

func (p *peers) close() {
	p.mu.Lock()
	conns, silent := p.conns, p.silent
	p.conns, p.silent = nil, nil
	p.closed = true
	p.mu.Unlock()
	for _, c := range conns {
		_ = c.Close() // it's closed either way
	}
	for _, c := range silent {
		_ = c.Close() // likewise
	}
	p.probes.Wait()
}
