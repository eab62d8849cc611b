//go:build unix

package rawio_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/rawio"
)

// end is one end of a pair of sockets.
type end struct {
	conn net.Conn
	*rawio.Reader
	*rawio.Writer
}

func socketPair(t *testing.T) (near, far end) {
	t.Helper()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	return open(t, fds[0]), open(t, fds[1])
}

func open(t *testing.T, fd int) end {
	t.Helper()
	file := os.NewFile(uintptr(fd), "socket")
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	r, w, ok := rawio.Open(conn)
	if !ok {
		t.Fatal("a Unix socket is refused")
	}
	return end{conn, r, w}
}

func TestWriteReturnsWhatDoesNotFitAndTheReaderGetsEachByteOnce(t *testing.T) {
	t.Parallel()
	near, far := socketPair(t)
	sent := bytes.Repeat([]byte("0123456"), 1<<20)
	rest, err := near.WriteNow(sent)
	if err != nil || len(rest) == 0 || len(rest) == len(sent) {
		t.Fatalf("%d of %d bytes are left, %v", len(rest), len(sent), err)
	}
	if rest, err = near.WriteNow(rest); err != nil {
		t.Fatalf("to a full socket: %v", err)
	}
	var writing sync.WaitGroup
	defer writing.Wait()
	writing.Go(func() {
		_, _ = near.conn.Write(rest) // the reader misses what fails
		_ = near.conn.Close()
	})
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d of %d bytes, %v", len(got), len(sent), err)
	}
}

func TestDeadlineAndCloseEndARead(t *testing.T) {
	t.Parallel()
	near, far := socketPair(t)
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() { _ = near.conn.SetReadDeadline(time.Unix(1, 0)) })
	if _, err := near.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("at its deadline: %v", err)
	}
	others.Go(func() { _ = far.conn.Close() })
	if _, err := far.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

func TestWriteToAClosedPeerFails(t *testing.T) {
	t.Parallel()
	near, far := socketPair(t)
	_ = far.conn.Close()
	if rest, err := near.WriteNow([]byte("a")); !errors.Is(err, syscall.EPIPE) || string(rest) != "a" {
		t.Errorf("%q is left, %v", rest, err)
	}
}

func TestOtherConnectionsAreRefused(t *testing.T) {
	t.Parallel()
	if _, _, ok := rawio.Open(&net.TCPConn{}); ok {
		t.Error("TCP is taken")
	}
}
