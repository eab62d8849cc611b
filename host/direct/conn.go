package direct

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/host/internal/mux"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/rawio"
)

const (
	// TicketSize is the length of a ticket in bytes.
	TicketSize = mux.TicketSize
	magic      = mux.Magic("SNAKEPIT")
	// CallNumber is the number by which a stream cancels the call on its direct connection.
	CallNumber = 0
	// MaxCall is the size of the largest encoded call, in bytes.
	MaxCall     = 128 << 10
	lengthBytes = 4
	// bufferSize is what a connection keeps for each direction. Larger messages get memory of their own.
	bufferSize = 32 << 10
)

// Conn carries messages, each behind its length.
type Conn struct {
	conn net.Conn
	in   *bufio.Reader
	now  *rawio.Writer
	out  []byte
}

// Dial connects to a host's socket with a ticket of that host. ctx bounds only the connecting.
func Dial(ctx context.Context, path string, ticket []byte) (*Conn, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err != nil {
		return nil, err
	}
	c, err := open(socket, ticket)
	if err == nil {
		stop := context.AfterFunc(ctx, func() { _ = socket.Close() }) // Await then fails
		err = magic.Await(c.in, ticket)
		if !stop() {
			err = context.Cause(ctx)
		}
	}
	if err != nil {
		_ = socket.Close() // it has carried no call
		return nil, err
	}
	return c, nil
}

// TicketOf returns the ticket in the first bytes of a connection, or nil if the connection isn't direct.
func TicketOf(first []byte) []byte { return magic.TicketOf(first) }

// Accept answers a connection whose ticket the host has given out. The socket stays open after an error.
func Accept(socket net.Conn, ticket []byte) (*Conn, error) { return open(socket, ticket) }

func open(socket net.Conn, ticket []byte) (*Conn, error) {
	r, w, ok := rawio.Open(socket)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	c := &Conn{conn: socket, in: bufio.NewReaderSize(r, bufferSize), now: w}
	return c, c.write(magic.With(ticket))
}

// Send blocks until a message is handed to the socket. After an error the peer doesn't have all of it.
func (c *Conn) Send(m proto.Message) error {
	out, err := proto.MarshalOptions{}.MarshalAppend(append(c.out[:0], 0, 0, 0, 0), m)
	if err != nil {
		return err
	}
	return c.send(out)
}

// SendEncoded is Send for a message that is encoded already.
func (c *Conn) SendEncoded(message []byte) error {
	return c.send(append(append(c.out[:0], 0, 0, 0, 0), message...))
}

// send fills in the length that out has room for.
func (c *Conn) send(out []byte) error {
	if cap(out) <= bufferSize {
		c.out = out
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-lengthBytes)) //nolint:gosec // protobuf ends at 2 GiB
	return c.write(out)
}

func (c *Conn) write(data []byte) error {
	rest, err := c.now.WriteNow(data)
	if err == nil && len(rest) > 0 {
		_, err = c.conn.Write(rest)
	}
	return err
}

// Receive blocks for the next encoded message, which is valid until the next Receive. It refuses
// one of more than limit bytes.
func (c *Conn) Receive(limit int) ([]byte, error) {
	head, err := c.in.Peek(lengthBytes)
	if err != nil {
		return nil, err
	}
	length := int64(binary.BigEndian.Uint32(head))
	if length > int64(limit) {
		return nil, errdefs.New(errdefs.Protocol, "a message of %d bytes, where at most %d are taken", length, limit)
	}
	_, _ = c.in.Discard(lengthBytes) // they are in the buffer
	if length > bufferSize {
		message := make([]byte, length)
		_, err := io.ReadFull(c.in, message)
		return message, err
	}
	message, err := c.in.Peek(int(length))
	_, _ = c.in.Discard(len(message)) // they are in the buffer
	return message, err
}

// Close ends the connection, and a Send or Receive that waits.
func (c *Conn) Close() error { return c.conn.Close() }
