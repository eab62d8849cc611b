package cli

import (
	"fmt"
	"net"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// notifySocket sends one message to the address in NOTIFY_SOCKET: a path, @NAME for an abstract
// socket, or vsock:CID:PORT for the machine that runs this virtual machine.
func notifySocket(address string, message []byte) error {
	if strings.HasPrefix(address, "vsock") {
		return notifyVsock(address, message)
	}
	if !strings.HasPrefix(address, "/") && !strings.HasPrefix(address, "@") {
		return errdefs.New(errdefs.InvalidConfig, "NOTIFY_SOCKET=%s isn't a supported address", address)
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: address, Net: "unixgram"}) // DialUnix understands the @
	if err != nil {
		return fmt.Errorf("connect to NOTIFY_SOCKET: %w", err)
	}
	defer func() { _ = conn.Close() }() // a datagram is sent or isn't
	_, err = conn.Write(message)
	return err
}
