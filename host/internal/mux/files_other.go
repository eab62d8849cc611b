//go:build !linux

package mux

import (
	"net"
	"os"
)

// Only Linux has arenas, so no files are passed here.

func writeWithFiles(socket *net.UnixConn, data []byte, _ []*os.File) error {
	_, err := socket.Write(data)
	return err
}

func readWithFiles(socket *net.UnixConn, into []byte) (int, []*os.File, error) {
	n, err := socket.Read(into)
	return n, nil, err
}
