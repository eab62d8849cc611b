package cluster

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// brokenConn loses everything, both ways, once it's broken.
type brokenConn struct {
	net.Conn

	broken *atomic.Bool
}

func (c brokenConn) Write(b []byte) (int, error) {
	if c.broken.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c brokenConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.broken.Load() {
			return n, err
		}
	}
}

func TestCallIsHandedOnlyToANodeThatAnswers(t *testing.T) {
	t.Parallel()
	s := slowNode{asked: make(chan struct{}), answer: make(chan struct{})}
	p, to := peersOf(t, s), peer{"n2", "n2:1"}
	p.within = askWait
	var broken *atomic.Bool // of the newest connection
	dial := p.dial
	p.dial = func(ctx context.Context, id, address string) (net.Conn, error) {
		conn, err := dial(ctx, id, address)
		broken = &atomic.Bool{}
		return brokenConn{conn, broken}, err
	}
	p.contactAge = askWait
	conn, err := p.reach(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	running := make(chan error, 1)
	go func() { running <- p.ask(t.Context(), to, askToJoin) }()
	<-s.asked

	cut := broken
	cut.Store(true)
	p.contactAge = 0 // it was heard too long ago
	if _, err := p.reach(t.Context(), to); errdefs.ReasonOf(err) != errdefs.HostUnreachable || errdefs.MayHaveRun(err) {
		t.Errorf("over a broken connection: %v", err)
	}
	p.contactAge = askWait
	if next, err := p.reach(t.Context(), to); err != nil || next == conn {
		t.Errorf("once the network is whole again: %v; the same connection: %t", err, next == conn)
	}
	cut.Store(false)
	close(s.answer)
	if err := <-running; err != nil {
		t.Errorf("what ran over the old connection: %v", err)
	}
}
