package rawio

import (
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
)

// Open returns a reader and a writer for a connection. ok is false unless conn is a Unix socket on a
// Unix system.
func Open(conn net.Conn) (r *Reader, w *Writer, ok bool) {
	socket, ok := conn.(*net.UnixConn)
	if !ok || runtime.GOOS == "windows" {
		return nil, nil, false
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return nil, nil, false
	}
	r, w = &Reader{raw: raw}, &Writer{raw: raw}
	r.read, w.write = r.attempt, w.attempt
	return r, w, true
}

// Reader reads a socket.
type Reader struct {
	raw  syscall.RawConn
	read func(fd uintptr) bool // made once, so that a read allocates nothing
	into []byte
	n    int
	err  error
}

// Read implements io.Reader.
func (r *Reader) Read(into []byte) (int, error) {
	r.into = into
	err := r.raw.Read(r.read)
	r.into = nil
	switch {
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
func (r *Reader) attempt(fd uintptr) bool {
	for {
		if r.n, r.err = ReadNow(int(fd), r.into); r.err != syscall.EINTR { //nolint:errorlint // it's the bare number
			return r.err != syscall.EAGAIN //nolint:errorlint // likewise
		}
	}
}

// Writer writes a socket without waiting.
type Writer struct {
	raw   syscall.RawConn
	write func(fd uintptr) bool // as Reader.read
	rest  []byte
	err   error
}

// WriteNow hands over what the socket's buffer has room for, and returns the rest.
func (w *Writer) WriteNow(data []byte) (rest []byte, err error) {
	w.rest, w.err = data, nil
	if err = w.raw.Write(w.write); err == nil {
		err = w.err
	}
	rest, w.rest = w.rest, nil
	return rest, err
}

func (w *Writer) attempt(fd uintptr) bool {
	n, err := WriteNow(int(fd), w.rest)
	if n > 0 {
		w.rest = w.rest[n:]
	}
	if err != nil && err != syscall.EAGAIN && err != syscall.EINTR { //nolint:errorlint // it's the bare number
		w.err = err
	}
	return true
}
