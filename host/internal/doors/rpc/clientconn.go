package rpc

import (
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// askTimeout bounds the write of the frame that asks a client to leave.
const askTimeout = 100 * time.Millisecond

// goAway is the HTTP/2 frame by which a server says that it takes no new requests over a
// connection (RFC 9113, 6.8). It names the highest possible stream number, so that no running
// request is refused. The client closes the connection after its last request, and connects again
// for the next. gRPC's server sends such a frame only to all clients at once.
const goAway = "\x00\x00\x08\x07\x00\x00\x00\x00\x00" + "\x7f\xff\xff\xff" + "\x00\x00\x00\x00"

// clientConn is a client's connection. It can be asked to leave.
type clientConn struct {
	net.Conn

	limit   *clientLimit
	last    bool         // the client connected when only the places for operators were left
	running atomic.Int64 // counts the running requests
	usedAt  atomic.Int64 // when the last request ended, or when the client connected

	asked bool // the client was asked to leave; guarded by the mutex of limit

	writing sync.Mutex // held while the connection is written
	frames  frameCounter
}

func newClientConn(conn net.Conn, l *clientLimit) *clientConn {
	c := &clientConn{Conn: conn, limit: l}
	c.usedAt.Store(time.Now().UnixNano())
	return c
}

// NetConn returns the wrapped connection, whose certificate tells who the client is.
func (c *clientConn) NetConn() net.Conn { return c.Conn }

// end ends a request.
func (c *clientConn) end() {
	c.usedAt.Store(time.Now().UnixNano())
	c.running.Add(-1)
}

// Write implements net.Conn.
func (c *clientConn) Write(data []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	n, err := c.Conn.Write(data)
	c.frames.add(data[:n])
	return n, err
}

// Close implements net.Conn.
func (c *clientConn) Close() error {
	c.limit.remove(c)
	return c.Conn.Close()
}

// askToLeave tells the client to use another connection for its next request. It reports false if
// the client can't be told, because it reads nothing or its connection isn't set up yet.
func (c *clientConn) askToLeave() bool {
	if !c.writing.TryLock() {
		return false
	}
	defer c.writing.Unlock()
	if !c.frames.between() || c.SetWriteDeadline(time.Now().Add(askTimeout)) != nil {
		return false
	}
	_, err := c.Conn.Write([]byte(goAway))
	return err == nil && c.SetWriteDeadline(time.Time{}) == nil
}

// frameCounter follows the HTTP/2 frames that are written, so that goAway can be put between two frames.
type frameCounter struct {
	header  [9]byte // begins with the length of what follows it
	have    int     // bytes of the header
	payload int     // bytes of the frame that are still to come
	any     bool    // a whole frame was written; the server's SETTINGS frame must come first
}

func (f *frameCounter) add(data []byte) {
	for len(data) > 0 {
		if f.have < len(f.header) {
			n := copy(f.header[f.have:], data)
			f.have += n
			data = data[n:]
			if f.have < len(f.header) {
				return
			}
			f.payload = int(f.header[0])<<16 | int(f.header[1])<<8 | int(f.header[2])
		}
		n := min(f.payload, len(data))
		f.payload -= n
		data = data[n:]
		if f.payload > 0 {
			return
		}
		f.have = 0
		f.any = true
	}
}

// between reports whether another frame can follow now.
func (f *frameCounter) between() bool { return f.any && f.have == 0 }
