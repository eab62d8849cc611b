package fdpass

import (
	"net"
	"os"
)

// Write sends data alone, since Windows passes no files.
func Write(conn net.Conn, data []byte, _ []*os.File) error {
	_, err := conn.Write(data)
	return err
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) { return r.Conn.Read(p) }
