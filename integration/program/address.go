package program

import (
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"testing"
)

// addresses counts what FreeAddress has given out.
var addresses atomic.Int32 //nolint:gochecknoglobals // all tests of a process share loopback

// FreeAddress is an address on loopback that stays free while its host is down. Each has an IP
// address of its own, so no other test's listener or connection gets its port. Only Linux has those addresses.
func FreeAddress(tb testing.TB) string {
	tb.Helper()
	n, pid := int(addresses.Add(1)), os.Getpid()
	ip := fmt.Sprintf("127.%d.%d.%d", 1+pid%250, (pid/250+n/250)%250, 1+n%250)
	listener, err := new(net.ListenConfig).Listen(tb.Context(), "tcp", ip+":0")
	if err != nil {
		tb.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	return listener.Addr().String()
}
