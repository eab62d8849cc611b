// Package socketstest gives our own tests a path for a Unix socket. One below t.TempDir may be too long.
package socketstest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/sockets"
)

// Path returns a free path in a private folder, which is removed with the test.
func Path(tb testing.TB) string {
	tb.Helper()
	const name = "s.sock"
	dir, err := sockets.MkdirTemp("sp", len(name))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = os.RemoveAll(dir) }) // a temporary folder
	return filepath.Join(dir, name)
}
