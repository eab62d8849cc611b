package mux

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// limitSilence ends a TCP connection whose bytes aren't acknowledged for 20 s, as gRPC does with its own. The
// network may lose the socket of a mux and keep its gRPC connection.
func limitSilence(_, _ string, c syscall.RawConn) error {
	const milliseconds = 20_000
	return c.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds) // a Unix socket refuses it
	})
}
