package upgrade

import (
	"errors"
	"net"
	"os"
)

// controlPair returns both ends of a connection between a host and its successor.
func controlPair() (ours net.Conn, theirs *os.File, err error) {
	return nil, nil, errors.New("a host can't be upgraded in place on Windows")
}
