package link

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// protocolListener is the net.Listener for the connections of one protocol.
type protocolListener struct {
	link     *Link
	protocol protocol
	backlog  chan *trackedConn
	done     chan struct{} // closed when the link has ended, or the listener is closed

	mu            sync.Mutex // guards sends to backlog, and the fields below
	closed        bool
	open          int            // connections delivered here that are still open
	joinsBySource map[string]int // the same by source, for connections of newcomers
}

func newProtocolListener(l *Link, p protocol) *protocolListener {
	return &protocolListener{link: l, protocol: p, backlog: make(chan *trackedConn, acceptBacklog), done: make(chan struct{}), joinsBySource: map[string]int{}}
}

// deliver queues a connection for Accept. It returns false if there's no room.
func (l *protocolListener) deliver(c *trackedConn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	source := ""
	if l.protocol == protocolJoin {
		source = sourceOf(c.RemoteAddr())
	}
	sourceIsFull := source != "" && l.joinsBySource[source] >= maxJoinConnsPerSource
	if l.closed || l.open >= l.protocol.maxConns() || sourceIsFull {
		return false
	}
	c.release = sync.OnceFunc(func() { l.release(source) }) // it locks l.mu, so it mustn't be called here
	select {
	case l.backlog <- c:
		l.open++
		l.joinsBySource[source]++
		return true
	default:
		c.release = nil
		return false
	}
}

// release frees the place of a connection that was closed.
func (l *protocolListener) release(source string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open--
	l.joinsBySource[source]--
	if l.joinsBySource[source] == 0 {
		delete(l.joinsBySource, source)
	}
}

// Accept implements net.Listener.
func (l *protocolListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.done:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener. It closes the connections that wait to be accepted.
// Accepted connections, the link and its other listeners stay open.
func (l *protocolListener) Close() error {
	l.mu.Lock()
	was := l.closed
	l.closed = true
	l.mu.Unlock()
	if was {
		return nil
	}
	close(l.done)
	for {
		select {
		case c := <-l.backlog:
			_ = c.Close()
		default:
			return nil
		}
	}
}

// Addr implements net.Listener.
func (l *protocolListener) Addr() net.Addr { return address(l.link.Addr()) }

// address is the net.Addr of the address that others dial.
type address string

// Network implements net.Addr.
func (address) Network() string { return "tcp" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

// raftTransport is the raft.StreamLayer over the listener for Raft.
type raftTransport struct {
	*protocolListener
	nodeAt func(raft.ServerAddress) string
}

// Dial implements raft.StreamLayer.
func (t raftTransport) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return t.link.dial(ctx, protocolRaft, string(addr), t.nodeAt(addr))
}

// Raft accepts and dials Raft's connections. node gives the id of the node at an
// address. If it returns an empty id, every node of the cluster is accepted there.
func (l *Link) Raft(node func(raft.ServerAddress) string) raft.StreamLayer {
	return raftTransport{l.listeners[protocolRaft], node}
}

// Nodes accepts the connections for calls between nodes. [Peer] gives the id of the
// calling node.
func (l *Link) Nodes() net.Listener { return l.listeners[protocolNode] }

// API accepts the connections of clients. Under TLS each client has a certificate of
// the cluster's authority, which [WhoIs] and [Caller] read. Without TLS every client is
// on this machine.
func (l *Link) API() net.Listener { return l.listeners[protocolAPI] }

// Joins accepts the connections of newcomers, which have no certificate yet.
func (l *Link) Joins() net.Listener { return l.listeners[protocolJoin] }

// DialNode connects to the node with that id. ctx bounds it.
func (l *Link) DialNode(ctx context.Context, addr, node string) (net.Conn, error) {
	return l.dial(ctx, protocolNode, addr, node)
}

// trackedConn is a connection that the link closes when it ends.
type trackedConn struct {
	net.Conn
	raw     net.Conn
	link    *Link
	release func()      // frees its place at the listener; nil for a dialled connection
	expiry  *time.Timer // closes the connection; nil if it has no time limit
}

// closeAfter closes the connection after a while, even if it's in use.
func (t *trackedConn) closeAfter(after time.Duration) {
	t.expiry = time.AfterFunc(after, func() { _ = t.raw.Close() })
}

// Read implements net.Conn. In TLS 1.3 the dialling side learns at its first read that
// the other side has refused its certificate.
func (t *trackedConn) Read(b []byte) (int, error) {
	n, err := t.Conn.Read(b)
	return n, explainAlert(err)
}

// Close implements net.Conn.
func (t *trackedConn) Close() error {
	t.link.mu.Lock()
	delete(t.link.open, t.raw)
	t.link.mu.Unlock()
	t.link.certified.Delete(t)
	if t.release != nil {
		t.release()
	}
	if t.expiry != nil {
		t.expiry.Stop()
	}
	return t.Conn.Close()
}

// remoteError is the net.OpError.Op with which crypto/tls reports a received alert.
const remoteError = "remote error"

// explainAlert adds the reason and a hint to a TLS alert from the other side. The other
// side sends one when it refuses a certificate.
func explainAlert(err error) error {
	var op *net.OpError
	if errors.As(err, &op) && op.Op == remoteError {
		e := errdefs.Wrap(errdefs.Unauthenticated, err, "the other side refuses this one's certificate")
		e.Hint = "both must be of one authority (ca.pem) and valid now, and a client's certificate is no node's"
		return e
	}
	return err
}
