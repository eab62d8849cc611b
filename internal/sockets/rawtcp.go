package sockets

import (
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"sync"
	"syscall"

	"github.com/snakepit-go/snakepit/internal/rawio"
)

// RawTCPListener accepts connections that [RawTCP] has wrapped.
type RawTCPListener struct{ net.Listener }

// Accept implements net.Listener.
func (l RawTCPListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return RawTCP(c), err
}

// RawTCP returns a TCP connection on Linux as one that uses package rawio, and any other as it is.
func RawTCP(c net.Conn) net.Conn {
	tcp, isTCP := c.(*net.TCPConn)
	if !isTCP || runtime.GOOS != "linux" {
		return c
	}
	raw, _ := tcp.SyscallConn() // it fails only for a zero TCPConn
	return &rawConn{TCPConn: tcp, raw: raw}
}

type rawConn struct {
	*net.TCPConn

	raw     syscall.RawConn
	writing sync.Mutex // keeps the two parts of a Write together
}

func (c *rawConn) Read(into []byte) (int, error) {
	var got struct {
		n   int
		err error
	}
	err := c.raw.Read(func(fd uintptr) bool {
		got.n, got.err = rawio.ReadNow(int(fd), into)
		return !errors.Is(got.err, syscall.EAGAIN)
	})
	switch {
	case err != nil:
		return 0, err
	case got.err != nil:
		return 0, c.failure("read", got.err)
	case got.n == 0 && len(into) > 0:
		return 0, io.EOF
	}
	return got.n, nil
}

// Write leaves what doesn't fit into the socket's buffer to an ordinary write, which waits for room.
func (c *rawConn) Write(data []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	var sent struct {
		n   int
		err error
	}
	err := c.raw.Write(func(fd uintptr) bool {
		sent.n, sent.err = rawio.WriteNow(int(fd), data)
		return true
	})
	switch {
	case err != nil || sent.n == len(data):
		return sent.n, err
	case sent.err != nil && !errors.Is(sent.err, syscall.EAGAIN):
		return 0, c.failure("write", sent.err)
	}
	more, err := c.TCPConn.Write(data[sent.n:])
	return sent.n + more, err
}

// failure has the form of package net's errors, by which net/http knows that a client has left.
func (c *rawConn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: os.NewSyscallError(op, err)}
}
