package discover_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/internal/discover"
)

func TestHostWhoseSocketIsInItsDataDirectoryIsFoundIfThatIsPrivate(t *testing.T) {
	t.Parallel()
	data, err := os.MkdirTemp("/tmp", "my data") //nolint:usetesting // a socket's path is short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(data) })
	socket := filepath.Join(data, "run", "0123abcd", discover.SocketFile)
	if err := os.MkdirAll(filepath.Dir(socket), 0o700); err != nil {
		t.Fatal(err)
	}
	l, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	for mode, want := range map[os.FileMode]bool{0o700: true, 0o755: false} {
		if err := os.Chmod(filepath.Join(data, "run"), mode); err != nil {
			t.Fatal(err)
		}
		hosts := discover.Running(func(string) string { return "" })
		if got := slices.ContainsFunc(hosts, func(h discover.Host) bool { return h.Socket == socket }); got != want {
			t.Errorf("in a folder of mode %o, found: %t", mode, got)
		}
	}
}
