package lane

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"

	"google.golang.org/protobuf/proto"

	"github.com/snakepit-go/snakepit/internal/rawio"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	lengthBytes  = 4
	frameSlack   = 64 << 10 // what a frame may have beside its payload
	readBuffer   = 64 << 10
	keepBuffer   = 1 << 20 // a larger scratch buffer isn't kept
	defaultFrame = 256 << 10
)

// Local carries frames over a stream socket: each is its length as an unsigned
// 32-bit big-endian number, then the encoded frame. maxFrame is this side's limit
// for a frame's payload; zero means 256 KiB. A batch is one write to the socket.
func Local(conn net.Conn, maxFrame int) Carrier {
	if maxFrame <= 0 {
		maxFrame = defaultFrame
	}
	c := &local{conn: conn, in: bufio.NewReaderSize(conn, readBuffer), longest: maxFrame + frameSlack}
	r, w, ok := rawio.Open(conn)
	if !ok {
		return c
	}
	c.in.Reset(r)
	socket, _ := conn.(*net.UnixConn)
	return &instantLocal{local: c, socket: socket, reader: r, now: w}
}

type local struct {
	conn    net.Conn
	longest int // the longest frame taken, in bytes

	in   *bufio.Reader
	long []byte // for a frame that doesn't fit the read buffer

	out []byte

	compact bool  // both sides have named the feature
	result  *slot // the last compact frame that was read
}

func (c *local) Read() (*snakepitv1.Frame, error) {
	head, err := c.in.Peek(lengthBytes)
	if len(head) > 0 && err != nil {
		return nil, cutShort(err)
	}
	if err != nil {
		return nil, err
	}
	n := int64(binary.BigEndian.Uint32(head))
	compact := c.compact && n >= compactMark
	if compact {
		n -= compactMark
	}
	if n > int64(c.longest) {
		return nil, errdefs.New(errdefs.Protocol, "the other side sent a frame of %d bytes, but the limit is %d", n, c.longest)
	}
	if _, err := c.in.Discard(lengthBytes); err != nil {
		return nil, err
	}
	raw, err := c.body(int(n))
	switch {
	case err != nil:
		return nil, err
	case compact:
		return c.decodeCompact(raw)
	}
	return decode(raw)
}

// body returns the next n bytes, which are valid until the next read.
func (c *local) body(n int) ([]byte, error) {
	if n > c.in.Size() {
		if cap(c.long) < n {
			c.long = make([]byte, n)
		}
		return c.long[:n], readFull(c.in, c.long[:n])
	}
	raw, err := c.in.Peek(n)
	if err != nil {
		return nil, cutShort(err)
	}
	_, err = c.in.Discard(n)
	return raw, err
}

func decode(raw []byte) (*snakepitv1.Frame, error) {
	f := new(snakepitv1.Frame)
	if err := (proto.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(raw, f); err != nil {
		return nil, errdefs.Wrap(errdefs.Protocol, err, "the other side sent a frame that can't be decoded")
	}
	return f, nil
}

func (c *local) Write(frames []*snakepitv1.Frame) error {
	if err := c.encode(frames); err != nil {
		return err
	}
	_, err := c.conn.Write(c.out)
	return err
}

func (c *local) encode(frames []*snakepitv1.Frame) error {
	if cap(c.out) > keepBuffer {
		c.out = nil
	}
	c.out = c.out[:0]
	for len(frames) > 0 {
		if c.compact && isCompact(frames[0]) {
			c.out, frames = appendCalls(c.out, frames)
			continue
		}
		f, at := frames[0], len(c.out)
		frames = frames[1:]
		buf, err := proto.MarshalOptions{}.MarshalAppend(append(c.out, 0, 0, 0, 0), f)
		if err != nil {
			return err
		}
		binary.BigEndian.PutUint32(buf[at:], uint32(len(buf)-at-lengthBytes)) //nolint:gosec // a frame is far below 4 GiB
		c.out = buf
	}
	return nil
}

func (c *local) Close() error { return c.conn.Close() }

// instantLocal writes to a socket of the system, which never blocks its thread:
// what doesn't fit the socket's buffer is left over.
type instantLocal struct {
	*local
	socket *net.UnixConn
	reader *rawio.Reader
	now    *rawio.Writer
	rest   []byte // of out, not yet handed over
}

func (c *instantLocal) WriteNow(frames []*snakepitv1.Frame) (all bool, err error) {
	if err := c.encode(frames); err != nil {
		return false, err
	}
	c.rest, err = c.now.WriteNow(c.out)
	return len(c.rest) == 0, err
}

// Write blocks only for what the socket doesn't take at once. A system call that may block is dearer.
func (c *instantLocal) Write(frames []*snakepitv1.Frame) error {
	if all, err := c.WriteNow(frames); all || err != nil {
		return err
	}
	return c.Flush()
}

func (c *instantLocal) Flush() error {
	_, err := c.conn.Write(c.rest)
	c.rest = nil
	return err
}

func readFull(r io.Reader, buf []byte) error {
	_, err := io.ReadFull(r, buf)
	return cutShort(err)
}

// cutShort names an end in the middle of a frame.
func cutShort(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
