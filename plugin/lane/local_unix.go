//go:build unix

package lane

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

func newInstant(c *local) (Carrier, bool) {
	conn, ok := c.conn.(*net.UnixConn)
	if !ok {
		return nil, false
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, false
	}
	now := &instantLocal{local: c, socket: conn, raw: raw}
	now.write = now.attempt
	reader := &socketReader{raw: raw}
	reader.read = reader.attempt
	c.in.Reset(reader)
	return now, true
}

// attempt is one write without waiting. It always reports that it's finished,
// since waiting is Flush's part.
func (c *instantLocal) attempt(fd uintptr) bool {
	n, err := writeNow(int(fd), c.rest)
	if n > 0 {
		c.rest = c.rest[n:]
	}
	if err != nil && !errors.Is(err, syscall.EAGAIN) && !errors.Is(err, syscall.EINTR) {
		c.err = err
	}
	return true
}

// socketReader reads a socket by readNow, and waits in Go's poller.
type socketReader struct {
	raw  syscall.RawConn
	read func(fd uintptr) bool // made once, so that a read allocates nothing
	into []byte
	n    int
	err  error
}

func (r *socketReader) Read(into []byte) (int, error) {
	r.into = into
	switch err := r.raw.Read(r.read); {
	case err != nil:
		return 0, err
	case r.err != nil:
		return 0, os.NewSyscallError("read", r.err)
	case r.n == 0 && len(into) > 0:
		return 0, io.EOF
	}
	return r.n, nil
}

// attempt reports false when there is nothing to read yet.
func (r *socketReader) attempt(fd uintptr) bool {
	for {
		if r.n, r.err = readNow(int(fd), r.into); r.err != syscall.EINTR { //nolint:errorlint // it's the bare number
			return r.err != syscall.EAGAIN //nolint:errorlint // likewise
		}
	}
}
