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

func writeWithFiles(net.Conn, string, []*os.File) error { return errors.ErrUnsupported }

func readWithFiles(net.Conn, []byte) (int, []*os.File, error) { return 0, nil, errors.ErrUnsupported }
