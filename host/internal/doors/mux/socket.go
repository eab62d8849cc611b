package mux

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/snakepit-go/snakepit/internal/rawio"
	"github.com/snakepit-go/snakepit/internal/sockets"
)

const (
	// socketHeader is the gRPC header by which a client asks for a ticket.
	socketHeader = "snakepit-mux-socket"
	// localWait bounds the wait for a host's answer to a ticket on a Unix socket. During an upgrade the
	// connection may wait for the next host, which doesn't know the ticket.
	localWait = time.Second
	// linger is how long a socket is still read after its gRPC stream has ended, for frames that are on their way.
	linger = 100 * time.Millisecond
)

// socketCarrier carries frames over a connection of their own.
type socketCarrier struct {
	io.Reader
	io.Writer

	raw net.Conn // below TLS
}

func (s socketCarrier) CloseWrite() error {
	if half, ok := s.raw.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil // a host closes the whole connection next
}

func newSocketConn(socket, raw net.Conn, a *arenas) *conn {
	c := newConn(socketCarrier{socket, socket, raw})
	c.arenas = a
	if r, w, isUnix := rawio.Open(socket); isUnix {
		c.carrier, c.socket = socketCarrier{r, socket, raw}, w
	}
	return c
}

// dialSocket connects again to the host of a gRPC stream, whose context is ctx, and shows the ticket. The
// caller closes the second result, which is the connection below TLS.
func (d *Dialer) dialSocket(ctx context.Context, ticket []byte) (*conn, net.Conn, error) {
	host, _ := peer.FromContext(ctx) // a stream that has got a message has a peer
	network, address, wait := "unix", d.Socket, localWait
	if d.Socket == "" {
		network, address, wait = "tcp", host.Addr.String(), answerWait
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	raw, err := (&net.Dialer{Control: limitSilence}).DialContext(ctx, network, address)
	if err != nil {
		return nil, nil, err
	}
	raw = sockets.RawTCP(raw)
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // showTicket then fails
	socket := raw
	if secured, ok := host.AuthInfo.(credentials.TLSInfo); ok {
		socket, _, err = d.Credentials.ClientHandshake(ctx, cmp.Or(secured.State.ServerName, address), raw)
	}
	var a *arenas
	if err == nil {
		a, err = showTicket(socket, ticket)
	}
	if !stop() || err != nil {
		a.close()
		return nil, nil, errors.Join(err, ctx.Err(), raw.Close())
	}
	c := newSocketConn(socket, raw, a)
	if a != nil {
		c.out = appendFrame(c.out, kindShare, 0, 0)
	}
	return c, raw, nil
}

// showTicket returns the arenas that come with the host's answer. There are none behind a proxy.
func showTicket(socket net.Conn, ticket []byte) (*arenas, error) {
	if _, err := socket.Write(preface(ticket)); err != nil {
		return nil, err
	}
	answer := &sockets.FileReader{Conn: socket, Most: 2}
	err := awaitPreface(answer, ticket)
	defer closeFiles(answer.Files)
	return mapArenas(answer.Files), err
}

// acceptSocket answers a connection that has shown its ticket.
func acceptSocket(socket net.Conn, ticket []byte, mayShare bool) (*conn, error) {
	var a *arenas
	var files []*os.File
	if _, isUnix := socket.(*net.UnixConn); isUnix && mayShare {
		a, files, _ = newArenas() // without them large messages take the socket
		defer closeFiles(files)
	}
	err := sockets.WriteWithFiles(socket, preface(ticket), files)
	if err != nil && len(files) > 0 { // the system may refuse only the files
		_, err = socket.Write(preface(ticket))
	}
	if err != nil {
		a.close()
		return nil, err
	}
	return newSocketConn(socket, socket, a), nil
}
