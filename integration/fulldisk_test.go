//go:build integration && linux

package integration_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestHostGoesOnWhileItsDataDiskIsFull has the disk filled by another program. It stays
// full for ten rounds of calls, and for at least SNAKEPIT_TEST_DURATION.
func TestHostGoesOnWhileItsDataDiskIsFull(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	disk := p.smallDisk(t, "disk", 24)
	data, filler := filepath.Join(disk, "data"), filepath.Join(disk, "filler")
	s := p.serve(t, p.adapter(t, "node.py"), "--workers", "1", "--data-dir", data)
	p.must(t, "call", "--data-dir", data, "note", "word=first", "--session", "kept")
	if err := os.WriteFile(filler, bytes.Repeat([]byte{1}, 32<<20), 0o600); err == nil {
		t.Fatal("the disk isn't full")
	}
	least, _ := time.ParseDuration(os.Getenv("SNAKEPIT_TEST_DURATION"))
	rounds, began := 0, time.Now()
	for ; rounds < 10 || time.Since(began) < least; rounds++ {
		p.must(t, "call", "--data-dir", data, "plus", "x=1")
		p.must(t, "call", "--data-dir", data, "read", "--session", "kept")
	}
	t.Logf("%d calls in %s", 2*rounds, time.Since(began))
	if status := p.must(t, "status", "--data-dir", data); !strings.Contains(status, "warning") {
		t.Errorf("the status doesn't warn:\n%s", status)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	p.must(t, "call", "--data-dir", data, "note", "word=second", "--session", "new")
	if code := s.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit %d\n%s", code, s.stderr)
	}
}

// smallDisk mounts a file system of so many MiB, or skips the test.
func (p *place) smallDisk(t *testing.T, name string, size int) string {
	t.Helper()
	disk := filepath.Join(p.dir, name)
	if err := os.Mkdir(disk, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("none", disk, "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", size)); err != nil {
		t.Skipf("a small disk can't be mounted here: %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })
	return disk
}
