//go:build !linux && !darwin

package unixpeer

import (
	"net"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Of is not available here.
func Of(*net.UnixConn) (Peer, error) {
	return Peer{}, errdefs.New(errdefs.Unimplemented, "this system doesn't tell who is at the other end of a socket")
}
