package shim

import (
	"errors"
	"fmt"
	"io"
	"net"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

// lostFD stands for a descriptor that the kernel couldn't pass on, since too many files are
// open.
const lostFD = -1

// rightsReader reads a stream and keeps the descriptors that come with it, in order.
type rightsReader struct {
	conn *net.UnixConn
	fds  []int
}

// Read implements io.Reader.
func (r *rightsReader) Read(p []byte) (int, error) {
	rights := make([]byte, unix.CmsgSpace((maxRights+1)*4))
	n, m, flags, _, err := r.conn.ReadMsgUnix(p, rights)
	if err != nil {
		return 0, err // n is the system's -1
	}
	if n == 0 {
		return 0, io.EOF
	}
	fds, err := sockets.Descriptors(rights[:m])
	r.fds = append(r.fds, fds...)
	if flags&unix.MSG_CTRUNC != 0 {
		r.fds = append(r.fds, lostFD) // one message is read at a time
	}
	return n, err
}

// take returns the next descriptor. The caller closes it.
func (r *rightsReader) take() (int, error) {
	if len(r.fds) == 0 {
		return 0, errors.New("a frame arrived without its file descriptor")
	}
	fd := r.fds[0]
	r.fds = r.fds[1:]
	if fd == lostFD {
		return 0, fmt.Errorf("receive a descriptor: %w", unix.EMFILE)
	}
	return fd, nil
}

func (r *rightsReader) close() {
	closeAll(r.fds)
	r.fds = nil
}

func closeAll(fds []int) {
	for _, fd := range fds {
		if fd != lostFD {
			_ = unix.Close(fd) // nothing was written
		}
	}
}
