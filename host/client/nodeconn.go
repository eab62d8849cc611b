package client

import (
	"context"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// minDownTime and maxDownTime bound how long a node that has failed is tried last.
	minDownTime = 50 * time.Millisecond
	maxDownTime = time.Second
	// answerTimeout is how long a node that has requests may be silent before it's
	// probed, and how long the probe may take.
	answerTimeout = 500 * time.Millisecond
	// probeInterval is the time between two looks for silent nodes.
	probeInterval = 100 * time.Millisecond
)

// nodeConn is the connection to one of several nodes.
type nodeConn struct {
	address string
	dial    func() (*grpc.ClientConn, error)

	mu        sync.Mutex // guards all below
	conn      *grpc.ClientConn
	closed    bool
	failures  int
	downUntil time.Time // until then it's tried last
	open      int       // running requests
	ignored   bool      // it hasn't answered since a request was given up
	heardAt   time.Time // when it last answered or was probed, or got the first request that it hasn't answered
	probing   bool
}

func newNodeConn(address string, conn *grpc.ClientConn, renew func() (*grpc.ClientConn, error)) *nodeConn {
	return &nodeConn{address: address, conn: conn, dial: renew}
}

func (n *nodeConn) current() *grpc.ClientConn {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.conn
}

// beginRequest counts a running request until endRequest, and returns the connection for it.
func (n *nodeConn) beginRequest() *grpc.ClientConn {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.open == 0 && !n.ignored {
		n.heardAt = time.Now()
	}
	n.open++
	return n.conn
}

func (n *nodeConn) endRequest() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.open--
}

// markUp notes that the node has answered.
func (n *nodeConn) markUp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.failures = 0
	n.downUntil = time.Time{}
	n.heardAt = time.Now()
	n.ignored = false
}

// noteIgnored notes that a request was given up before the node had answered. The node
// is probed then, even if each of its requests ends before answerTimeout.
func (n *nodeConn) noteIgnored() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ignored = true
}

// markDown notes that the node has failed.
func (n *nodeConn) markDown() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ignored = false
	now := time.Now()
	if now.Before(n.downUntil) {
		return // another request has failed at the same time
	}
	n.downUntil = now.Add(min(minDownTime<<min(n.failures, 8), maxDownTime))
	n.failures++
}

// availableAt is the time until which the node is tried last; now if it answers.
func (n *nodeConn) availableAt(now time.Time) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.downUntil.Before(now) {
		return now
	}
	return n.downUntil
}

func (n *nodeConn) answers(now time.Time) bool { return !n.availableAt(now).After(now) }

// needsProbe reports whether the node has been silent for too long. If it returns true,
// the caller must call probe.
func (n *nodeConn) needsProbe(now time.Time) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	owesAnswer := n.open != 0 || n.ignored
	if n.closed || n.probing || !owesAnswer || now.Sub(n.heardAt) < answerTimeout {
		return false
	}
	n.probing = true
	return true
}

// probe asks the node whether it lives. If it doesn't answer, its connection is
// replaced: its requests end, and new ones go to other nodes.
func (n *nodeConn) probe(ctx context.Context) {
	conn := n.current()
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	_, err := snakepitv1.NewHostClient(conn).Ping(ctx, &snakepitv1.HostPingRequest{})
	n.mu.Lock()
	n.probing = false
	n.heardAt = time.Now()
	n.mu.Unlock()
	switch {
	case errdefs.ReasonOf(err) == errdefs.HostUnreachable:
		n.markDown() // gRPC has noticed, and connects again
	case ctx.Err() == nil || err == nil:
		n.markUp() // a refusal is an answer too
	default:
		n.markDown()
		n.replace(conn)
	}
}

// replace closes a connection and takes a new one.
func (n *nodeConn) replace(old *grpc.ClientConn) {
	next, err := n.dial()
	n.mu.Lock()
	if err != nil || n.closed || n.conn != old {
		n.mu.Unlock()
		if next != nil {
			_ = next.Close() // it wasn't used
		}
		return
	}
	n.conn = next
	n.mu.Unlock()
	_ = old.Close() // its requests end with an error
}

// requestError is the error of a request. gRPC says that a request was cancelled when
// replace closed its connection. The caller didn't cancel it then, so the error becomes
// host_unreachable.
func (n *nodeConn) requestError(ctx context.Context, conn *grpc.ClientConn, err error) error {
	if errdefs.ReasonOf(err) != errdefs.Cancelled || ctx.Err() != nil || !n.wasReplaced(conn) {
		return err
	}
	e := errdefs.New(errdefs.HostUnreachable, "node %s didn't answer for %s, and was given up", n.address, 2*answerTimeout)
	e.MayHaveRun = errdefs.MayHaveRun(err)
	return e
}

// wasReplaced reports whether the node has another connection by now.
func (n *nodeConn) wasReplaced(conn *grpc.ClientConn) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.conn != conn
}

func (n *nodeConn) close() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return nil
	}
	n.closed = true
	return n.conn.Close()
}

// probeSilent probes silent nodes until ctx ends.
func (c *clusterConn) probeSilent(ctx context.Context) {
	ticker := time.NewTicker(probeInterval)
	defer ticker.Stop()
	var probes sync.WaitGroup
	defer probes.Wait()
	for {
		select {
		case now := <-ticker.C:
			c.mu.Lock()
			all := c.nodes
			c.mu.Unlock()
			for _, n := range all {
				if n.needsProbe(now) {
					probes.Go(func() { n.probe(ctx) })
				}
			}
		case <-ctx.Done():
			return
		}
	}
}
