package link

import (
	"bytes"
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// pendingConns holds the connections that haven't finished their handshake. When it's
// full, add closes the oldest one to make room. So silent connections can't keep out a
// peer that speaks at once.
type pendingConns struct {
	handshakes chan struct{} // one token per handshake that is still running

	mu    sync.Mutex // guards the fields below
	queue *list.List // of net.Conn, the oldest first
}

func newPendingConns() *pendingConns {
	return &pendingConns{handshakes: make(chan struct{}, 2*maxPending), queue: list.New()}
}

// add queues a connection. It blocks briefly if many connections were closed to make
// room and their handshakes haven't returned yet.
func (p *pendingConns) add(c net.Conn) *list.Element {
	p.handshakes <- struct{}{}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queue.Len() >= maxPending {
		oldest, _ := p.queue.Remove(p.queue.Front()).(net.Conn)
		_ = oldest.Close()
	}
	return p.queue.PushBack(c)
}

// remove takes out a connection whose handshake has returned.
func (p *pendingConns) remove(entry *list.Element) {
	p.mu.Lock()
	p.queue.Remove(entry) // does nothing if add has removed it to make room
	p.mu.Unlock()
	<-p.handshakes
}

// handle finds out the protocol of an accepted connection, and delivers the connection
// to the protocol's listener.
func (l *Link) handle(ctx context.Context, raw net.Conn) {
	if !l.track(raw) {
		_ = raw.Close()
		return
	}
	conn, p, err := l.serverHandshake(ctx, raw)
	if err != nil {
		l.log.Debug("a connection was refused", "from", raw.RemoteAddr(), "error", err)
		l.discard(raw)
		return
	}
	t := &trackedConn{Conn: conn, raw: raw, link: l}
	l.watch(t)
	if p == protocolJoin {
		t.closeAfter(joinConnLifetime)
	}
	if !l.listeners[p].deliver(t) {
		l.log.Debug("a connection was refused: there are too many, or nobody takes them any more", "from", raw.RemoteAddr(), "kind", p.alpn())
		_ = t.Close()
	}
}

func (l *Link) serverHandshake(ctx context.Context, raw net.Conn) (net.Conn, protocol, error) {
	deadline := time.Now().Add(handshakeTimeout)
	if err := raw.SetDeadline(deadline); err != nil {
		return nil, 0, err
	}
	conn, p, err := l.negotiate(ctx, raw)
	if err != nil {
		return nil, 0, err
	}
	if l.listeners[p] == nil {
		return nil, 0, errdefs.New(errdefs.Unauthenticated, "it speaks nothing that is spoken here")
	}
	return conn, p, raw.SetDeadline(time.Time{})
}

func (l *Link) negotiate(ctx context.Context, raw net.Conn) (net.Conn, protocol, error) {
	if l.cfg.Identity == nil {
		return detectPlain(raw)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(raw, first); err != nil {
		return nil, 0, err
	}
	whole := &replayConn{Conn: raw, buffered: first}
	if protocol(first[0]) == protocolAPI {
		refusePlainClient(whole)
		return nil, 0, errdefs.New(errdefs.Unauthenticated, "it doesn't speak TLS")
	}
	conn := tls.Server(whole, l.cfg.Identity.serverConfig())
	if err := conn.HandshakeContext(ctx); err != nil {
		linger(raw)
		return nil, 0, err
	}
	p := protocolByALPN(conn.ConnectionState().NegotiatedProtocol)
	if node := Peer(conn); p != protocolNode && node != "" && l.cfg.Removed != nil && l.cfg.Removed(node) {
		return nil, 0, errdefs.New(errdefs.NodeRemoved, "node %s isn't a member any more", names.Cut(node))
	}
	return conn, p, nil
}

// linger lets a refused peer read the alert that says why. In TLS 1.3 that peer has begun to send already, and closing a
// connection with unread bytes resets it.
func linger(raw net.Conn) {
	const most = 64 << 10
	if raw.SetReadDeadline(time.Now().Add(lingerTime)) == nil {
		_, _ = io.CopyN(io.Discard, raw, most) // It ends when the peer has read the alert.
	}
}

// preface is what every HTTP/2 client sends first.
const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"

// muxPreface begins the second connection of a client, in the place of preface (proto/MUX.md).
const muxPreface = "PITMUX/1"

// tlsHello is the first byte of a TLS connection. A link without certificates answers
// it with tlsHandshakeFailure, the alert handshake_failure of RFC 8446, section 6. So
// the client reports a TLS error.
const (
	tlsHello            protocol = 22
	tlsHandshakeFailure          = "\x15\x03\x03\x00\x02\x02\x28"
)

// detectPlain reads the protocol from the first byte of a connection without TLS. For
// HTTP/2 it waits for the whole preface, and puts it back for the server to read. A
// client that sends half a preface never reaches the server.
func detectPlain(raw net.Conn) (net.Conn, protocol, error) {
	buffered := make([]byte, len(preface))
	if _, err := io.ReadFull(raw, buffered[:1]); err != nil {
		return nil, 0, err
	}
	p := protocol(buffered[0])
	if p == tlsHello {
		_, err := raw.Write([]byte(tlsHandshakeFailure))
		return nil, 0, errors.Join(errdefs.New(errdefs.Protocol, "it speaks TLS, and there are no certificates here"), err)
	}
	if p != protocolAPI {
		return raw, p, nil
	}
	if _, err := io.ReadFull(raw, buffered[1:]); err != nil {
		return nil, 0, err
	}
	if string(buffered) != preface && !bytes.HasPrefix(buffered, []byte(muxPreface)) {
		return nil, 0, errdefs.New(errdefs.Protocol, "it doesn't speak HTTP/2")
	}
	return &replayConn{Conn: raw, buffered: buffered}, p, nil
}

// replayConn is a connection whose first bytes were read already. Read returns them
// again.
type replayConn struct {
	net.Conn
	buffered []byte // only the reading goroutine uses it
}

// Read implements net.Conn.
func (c *replayConn) Read(p []byte) (int, error) {
	if len(c.buffered) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.buffered)
	c.buffered = c.buffered[n:]
	return n, nil
}
