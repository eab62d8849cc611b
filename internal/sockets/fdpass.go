package sockets

import (
	"net"
	"os"
)

// FileReader reads a connection, and collects the files that come with its bytes.
type FileReader struct {
	Conn  net.Conn
	Most  int        // Once Files has this many, the system closes those that follow.
	Files []*os.File // The caller closes them.
}
