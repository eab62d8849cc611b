//go:build unix

package sockets

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// DialerFor returns a dialer for a host's socket in a short folder, and nil for any other socket. Once such a folder
// is removed, as by a reboot, any user can make it again. So the dialer refuses a folder that belongs neither to the
// user in its name nor to this one.
func DialerFor(socket string) func(context.Context, string) (net.Conn, error) {
	base := filepath.Dir(filepath.Dir(socket))
	var uid uint32
	if _, err := fmt.Sscanf(filepath.Base(base), "snakepit-%d", &uid); err != nil || !slices.Contains(shortParents(), filepath.Dir(base)) {
		return nil
	}
	return func(ctx context.Context, _ string) (net.Conn, error) {
		var st syscall.Stat_t
		if syscall.Lstat(base, &st) == nil && st.Uid != uid && int(st.Uid) != os.Getuid() {
			return nil, fmt.Errorf("%s, the folder of the host's socket, is now another user's", base)
		}
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
}
