//go:build integration && linux

package failover_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// system runs a tool of the system.
func system(tb testing.TB, argv ...string) {
	tb.Helper()
	out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		tb.Fatalf("%s: %v: %s", strings.Join(argv, " "), err, out)
	}
}

// loopDisk puts a node's registry on a file system in a file, which can be frozen.
func (n *node) loopDisk() string {
	n.site.t.Helper()
	dir, image := filepath.Join(n.data, "registry"), filepath.Join(n.site.dir, n.name+".img")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		n.site.t.Fatal(err)
	}
	system(n.site.t, "truncate", "-s", "64M", image)
	system(n.site.t, "mkfs.ext4", "-q", "-F", image)
	system(n.site.t, "mount", "-o", "loop", image, dir)
	n.site.t.Cleanup(func() { system(n.site.t, "umount", "-l", dir) })
	if err := os.Chmod(dir, 0o700); err != nil {
		n.site.t.Fatal(err)
	}
	return dir
}
