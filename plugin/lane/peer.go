package lane

import (
	"net"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

// Peer is the process at the other end of a socket, as the kernel names it.
type Peer struct {
	PID int
	UID int
}

// PeerOf asks the kernel which process has connected or listened at the other end of a Unix socket.
// It works on Linux and macOS.
func PeerOf(conn *net.UnixConn) (Peer, error) {
	peer, err := sockets.PeerOf(conn)
	return Peer(peer), err
}
