package sockets

import (
	"context"
	"net"
)

// DialerFor returns nil, since Windows has no short folders.
func DialerFor(string) func(context.Context, string) (net.Conn, error) { return nil }
