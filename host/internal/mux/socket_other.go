//go:build !linux

package mux

import (
	"net"
	"os"
	"syscall"
)

// Only Linux has arenas, so no files are passed here.

func writeWithFiles(socket net.Conn, data []byte, _ []*os.File) error {
	_, err := socket.Write(data)
	return err
}

func readWithFiles(socket net.Conn, into []byte) (int, []*os.File, error) {
	n, err := socket.Read(into)
	return n, nil, err
}

func limitSilence(string, string, syscall.RawConn) error { return nil }
