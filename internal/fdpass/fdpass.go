// Package fdpass passes open files with the bytes of a Unix socket. Other connections carry only the bytes.
//
// This package is internal to Snakepit.
package fdpass

import (
	"net"
	"os"
)

// Reader reads a connection, and collects the files that come with its bytes.
type Reader struct {
	Conn  net.Conn
	Most  int        // Once Files has this many, the system closes those that follow.
	Files []*os.File // The caller closes them.
}
