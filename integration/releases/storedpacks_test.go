//go:build integration && unix

package releases_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/program"
)

// packOpens lets a release write a pack, run it and be killed. The working tree's program must take over
// the worker and give it back, and its own workers must run the pack's packages.
func packOpens(t *testing.T, old, today version) {
	t.Helper()
	const data = "packed"
	python := filepath.Join(program.Root(t), ".bin", "movable")
	if _, err := os.Stat(python); err != nil {
		t.Skipf("%v: run `make movable-python`", err)
	}
	copyFile(t, os.DirFS("testdata"), "tally.py", filepath.Join(old.dir, "app"))
	packing := old.command(bounded(t), "pack", "app/tally.py", "--python", python)
	packing.Env = append(packing.Env, "HOME="+os.Getenv("HOME"), "XDG_CACHE_HOME="+old.dir+"/cache") // The installer's configuration is there.
	if _, err := output(packing); err != nil {
		t.Fatal(err)
	}
	others := filepath.Join(old.dir, "others")
	if err := os.Mkdir(others, 0o700); err != nil {
		t.Fatal(err)
	}
	old.sdk, old.env = "", []string{"PYTHONPATH=" + others, "XDG_CACHE_HOME=" + old.dir + "/cache"}
	today.sdk, today.env = old.sdk, old.env
	flags := []string{"--adapter", "tally.pack", "--set", "session_durability=sync", "--set", "orphan_grace=3m"}

	h := old.serve(t, data, flags...)
	old.must(t, data, "call", "write", "word=tea", "--session", "s")
	worker := old.must(t, data, "call", "pid")
	h.end(syscall.SIGKILL)
	h = today.serve(t, data, flags...)
	if got := today.must(t, data, "call", "pid"); got != worker {
		t.Errorf("process %s answers, want %s", got, worker)
	}

	if err := os.WriteFile(filepath.Join(others, "msgspec.py"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	today.must(t, data, "reload")
	if got := today.must(t, data, "call", "surroundings"); !strings.HasSuffix(got, "site-packages/msgspec/__init__.py OPENSSL_CONF=None") {
		t.Errorf("a new worker has %s", got)
	}
	if got := today.must(t, data, "call", "write", "word=cake", "--session", "s"); got != "2" {
		t.Errorf("the session has %s words, want 2", got)
	}
	h.stop(t)
}
