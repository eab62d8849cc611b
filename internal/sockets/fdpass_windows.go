package sockets

import (
	"net"
	"os"
)

// WriteWithFiles sends data alone, since Windows passes no files.
func WriteWithFiles(conn net.Conn, data []byte, _ []*os.File) error {
	_, err := conn.Write(data)
	return err
}

// Read implements io.Reader.
func (r *FileReader) Read(p []byte) (int, error) { return r.Conn.Read(p) }
