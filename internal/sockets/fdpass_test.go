//go:build unix

package sockets_test

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

func socketPair(t *testing.T) (ends [2]net.Conn) {
	t.Helper()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "end")
		ends[i], err = net.FileConn(f)
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ends[i].Close() })
	}
	return ends
}

func TestReaderGetsAllBytesAndNoMoreFilesThanItsLimit(t *testing.T) {
	t.Parallel()
	ends := socketPair(t)
	sent, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer sent.Close()
	for _, part := range []string{"one ", "two ", "three"} {
		if err := sockets.WriteWithFiles(ends[0], []byte(part), []*os.File{sent}); err != nil {
			t.Fatal(err)
		}
	}
	_ = ends[0].Close()
	r := &sockets.FileReader{Conn: ends[1], Most: 2}
	got, err := io.ReadAll(r)
	if err != nil || string(got) != "one two three" || len(r.Files) != 2 {
		t.Errorf("%q with %d files, %v", got, len(r.Files), err)
	}
	want, _ := sent.Stat()
	for _, f := range r.Files {
		if info, err := f.Stat(); err != nil || !os.SameFile(info, want) {
			t.Errorf("another file has arrived: %v", err)
		}
		_ = f.Close()
	}
}

func TestReaderThatStillTakesFilesEndsWithEOF(t *testing.T) {
	t.Parallel()
	ends := socketPair(t)
	if err := errors.Join(sockets.WriteWithFiles(ends[0], []byte("all"), nil), ends[0].Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(&sockets.FileReader{Conn: ends[1], Most: 2}); err != nil || string(got) != "all" {
		t.Errorf("%q, %v", got, err)
	}
}
