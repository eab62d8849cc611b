//go:build unix

package direct_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/host/direct"
)

func socketPair(t *testing.T) (ends [2]net.Conn) {
	t.Helper()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	for i, fd := range fds {
		file := os.NewFile(uintptr(fd), "socket")
		if ends[i], err = net.FileConn(file); err != nil {
			t.Fatal(err)
		}
		_ = file.Close()
		t.Cleanup(func() { _ = ends[i].Close() })
	}
	return ends
}

// FuzzReceive gives any bytes to a connection. It returns the whole messages within the limit, and then an error.
func FuzzReceive(f *testing.F) {
	const limit = 40 << 10
	f.Add([]byte("\x00\x00\x00\x01a\x00\x00\x00\x00\x00\x00\x00\x03bc"), uint16(0))
	f.Add([]byte("\x00\x00\x90\x00"), uint16(limit))
	f.Add([]byte("\xff\xff\xff\xff"), uint16(1))
	f.Fuzz(func(t *testing.T, sent []byte, padding uint16) {
		sent = append(bytes.Clone(sent), make([]byte, padding)...)
		ends, ticket := socketPair(t), make([]byte, direct.TicketSize)
		conn, err := direct.Accept(ends[0], ticket)
		if err != nil {
			t.Fatal(err)
		}
		preface := make([]byte, 8+direct.TicketSize)
		if _, err := io.ReadFull(ends[1], preface); err != nil || !bytes.Equal(direct.TicketOf(preface), ticket) {
			t.Fatalf("%q, %v", preface, err)
		}
		var writing sync.WaitGroup
		defer writing.Wait()
		defer conn.Close()
		writing.Go(func() { _, _ = ends[1].Write(sent); _ = ends[1].Close() })
		rest := sent
		for len(rest) >= 4 && binary.BigEndian.Uint32(rest) <= uint32(min(limit, len(rest)-4)) {
			want := rest[4 : 4+binary.BigEndian.Uint32(rest)]
			if got, err := conn.Receive(limit); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%d bytes, %v; want %d", len(got), err, len(want))
			}
			rest = rest[4+len(want):]
		}
		if got, err := conn.Receive(limit); err == nil {
			t.Errorf("%d bytes of %d that are no message", len(got), len(rest))
		}
	})
}
