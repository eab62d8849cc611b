package mux

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/direct"
	"github.com/snakepit-go/snakepit/proto/rawio"
)

// grpcCarrier carries frames in the messages of a gRPC stream.
type grpcCarrier struct {
	recv      func() ([]byte, error)
	send      func([]byte) error
	closeSend func() error
	unread    []byte
}

func (g *grpcCarrier) Read(into []byte) (n int, err error) {
	for len(g.unread) == 0 && err == nil {
		g.unread, err = g.recv()
	}
	n = copy(into, g.unread)
	g.unread = g.unread[n:]
	if len(g.unread) == 0 { // lets go of the message
		g.unread = nil
	}
	return n, err
}

func (g *grpcCarrier) Write(frames []byte) (int, error) {
	for part := range slices.Chunk(frames, 2*roomForPieces) {
		if err := g.send(part); err != nil {
			return 0, err
		}
	}
	return len(frames), nil
}

func (g *grpcCarrier) CloseWrite() error { return g.closeSend() }

// socketCarrier carries frames over a Unix socket of their own.
type socketCarrier struct {
	*rawio.Reader

	socket *net.UnixConn
}

func (s socketCarrier) Write(frames []byte) (int, error) { return s.socket.Write(frames) }

func (s socketCarrier) CloseWrite() error { return s.socket.CloseWrite() }

func newSocketConn(socket *net.UnixConn, a *arenas) (*conn, error) {
	r, w, ok := rawio.Open(socket)
	if !ok {
		a.close()
		return nil, errors.ErrUnsupported
	}
	c := newConn(socketCarrier{r, socket})
	c.socket, c.arenas = w, a
	return c, nil
}

const (
	// socketWait bounds the wait for a host's answer to a ticket. During an upgrade the connection may
	// wait for the next host, which doesn't know the ticket.
	socketWait = time.Second
	// maxSkipped bounds the HTTP/2 frames that a host writes before it has read the ticket.
	maxSkipped = 1 << 10
)

// preface is what each side of a socket writes first. It's that of package direct, so that a listener
// has one kind of connection to tell from HTTP/2.
func preface(ticket []byte) []byte {
	return append([]byte("SNAKEPIT"), ticket[:min(len(ticket), direct.TicketSize)]...)
}

// dialSocket connects to a host's socket with a ticket. The caller closes the socket.
func dialSocket(ctx context.Context, path string, ticket []byte) (*conn, *net.UnixConn, error) {
	ctx, cancel := context.WithTimeout(ctx, socketWait)
	defer cancel()
	dialled, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err != nil {
		return nil, nil, err
	}
	socket, _ := dialled.(*net.UnixConn)
	stop := context.AfterFunc(ctx, func() { _ = socket.Close() }) // showTicket then fails
	a, err := showTicket(socket, ticket)
	if !stop() || err != nil {
		a.close()
		return nil, nil, errors.Join(err, ctx.Err(), socket.Close())
	}
	c, err := newSocketConn(socket, a)
	if err != nil {
		return nil, nil, errors.Join(err, socket.Close())
	}
	if a != nil {
		c.out = appendFrame(c.out, kindShare, 0, 0)
	}
	return c, socket, nil
}

// showTicket returns the arenas that come with the host's answer. There are none behind a proxy.
func showTicket(socket *net.UnixConn, ticket []byte) (*arenas, error) {
	want := preface(ticket)
	if _, err := socket.Write(want); err != nil {
		return nil, err
	}
	seen := make([]byte, 0, maxSkipped)
	var a *arenas
	for !bytes.HasSuffix(seen, want) { // the host writes nothing more before it gets a call
		n, files, err := readWithFiles(socket, seen[len(seen):cap(seen)])
		if a == nil {
			a = mapArenas(files)
		}
		closeFiles(files)
		if n == 0 || err != nil {
			return a, errors.Join(io.ErrUnexpectedEOF, err)
		}
		seen = seen[:len(seen)+n]
	}
	return a, nil
}

// acceptSocket answers a connection that has shown its ticket.
func acceptSocket(socket *net.UnixConn, ticket []byte, shares bool) (*conn, error) {
	var a *arenas
	var files []*os.File
	if shares {
		a, files, _ = newArenas() // without them large messages take the socket
		defer closeFiles(files)
	}
	if err := writeWithFiles(socket, preface(ticket), files); err != nil {
		a.close()
		return nil, err
	}
	return newSocketConn(socket, a)
}
