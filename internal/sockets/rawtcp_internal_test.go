package sockets

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"testing"
	"time"
)

// rawPair returns the two ends of a TCP connection that a Listener has accepted.
func rawPair(t *testing.T) (server net.Conn, client *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	address, _ := l.Addr().(*net.TCPAddr)
	if client, err = net.DialTCP("tcp", nil, address); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	if server, err = (RawTCPListener{l}).Accept(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	if _, isRaw := server.(*rawConn); isRaw != (runtime.GOOS == "linux") {
		t.Fatalf("the connection is a %T", server)
	}
	return server, client
}

func TestRawConnEchoesMoreThanItsBuffersHold(t *testing.T) {
	server, client := rawPair(t)
	sent := bytes.Repeat([]byte("0123456"), 2<<20)
	var others sync.WaitGroup
	defer others.Wait()
	others.Go(func() {
		_, _ = client.Write(sent) // the comparison shows a failure
		_ = client.CloseWrite()
	})
	others.Go(func() {
		defer server.Close()
		all, readErr := io.ReadAll(server)
		if n, err := server.Write(all); readErr != nil || err != nil || n != len(sent) {
			t.Errorf("wrote %d of %d bytes: %v, %v", n, len(sent), readErr, err)
		}
	})
	if got, err := io.ReadAll(client); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("got %d of %d bytes, %v", len(got), len(sent), err)
	}
}

func TestRawConnKeepsItsDeadlines(t *testing.T) {
	server, _ := rawPair(t)
	_ = server.SetDeadline(time.Now().Add(time.Millisecond))
	_, writeErr := server.Write(make([]byte, 64<<20))
	_, readErr := server.Read(make([]byte, 1))
	for _, err := range []error{writeErr, readErr} {
		if timeout, ok := err.(net.Error); !ok || !timeout.Timeout() || !errors.Is(err, os.ErrDeadlineExceeded) { //nolint:errorlint // as net/http asks
			t.Errorf("at the deadline: %v", err)
		}
	}
}

func TestRawConnWaitsWhenItsBufferTakesNothing(t *testing.T) {
	server, _ := rawPair(t)
	var err error
	for err == nil { // small writes are taken whole or not at all
		_ = server.SetDeadline(time.Now().Add(100 * time.Millisecond))
		_, err = server.Write(make([]byte, 128))
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("to a peer that reads nothing: %v", err)
	}
}

func TestRawConnReportsAResetAsPackageNetDoes(t *testing.T) {
	server, client := rawPair(t)
	_ = client.SetLinger(0)
	_ = client.Close()
	_, readErr := server.Read(make([]byte, 1))
	_, writeErr := server.Write([]byte("a"))
	for op, err := range map[string]error{"read": readErr, "write": writeErr} {
		if failure, ok := errors.AsType[*net.OpError](err); !ok || failure.Op != op {
			t.Errorf("%s after a reset: %v", op, err)
		}
	}
}
