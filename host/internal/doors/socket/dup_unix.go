//go:build unix

package socket

import (
	"fmt"
	"net"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// Dup returns a copy of a listener's descriptor. Closing the listener doesn't
// remove its socket from then on. The listener's own File isn't used: passing that to a
// process makes both descriptors blocking, and then an Accept can't be interrupted.
func Dup(l net.Listener) (*os.File, error) {
	conn, ok := l.(syscall.Conn)
	if !ok {
		return nil, fmt.Errorf("a %T can't be handed over", l)
	}
	if u, ok := l.(interface{ SetUnlinkOnClose(unlink bool) }); ok {
		u.SetUnlinkOnClose(false)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	var copied int
	var dupErr error
	if err := raw.Control(func(fd uintptr) { copied, dupErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }); err != nil {
		return nil, err
	}
	if dupErr != nil {
		return nil, fmt.Errorf("copy the listener: %w", dupErr)
	}
	return os.NewFile(uintptr(copied), "listener"), nil
}
