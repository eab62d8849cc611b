package main

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// repository makes a checkout with one commit, and enters it.
func repository(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("git isn't installed")
	}
	checkout(t, map[string]string{
		"root.go":                         "package root",
		"pool/pool.go":                    "package pool",
		"gone/gone.go":                    "package gone",
		"python/tests/test_lane_large.py": "",
		"python/tests/test_planes.py":     "from snakepit._calls.wire import read\n",
		"python/tests/test_turns.py":      "from snakepit._calls import (\n    batch,\n    wire,\n)\nimport worker_host\n",
	})
	git(t, "init", "-q")
	commit(t)
}

func git(t *testing.T, args ...string) {
	t.Helper()
	identity := []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}
	if out, err := exec.CommandContext(t.Context(), "git", slices.Concat(identity, args)...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func commit(t *testing.T) {
	t.Helper()
	git(t, "add", "-A")
	git(t, "commit", "-q", "-m", "a change")
}

func wantChanged(t *testing.T, want string, args ...string) {
	t.Helper()
	var out strings.Builder
	if err := run(t.Context(), append([]string{"changed"}, args...), &out); err != nil || strings.TrimSpace(out.String()) != want {
		t.Errorf("changed %v prints %q and fails with %v, want %q", args, out.String(), err, want)
	}
}

func TestChangedFileChoosesItsPackageOrItsTests(t *testing.T) {
	for file, want := range map[string]struct{ packages, tests string }{
		"root.go":                             {packages: "."},
		"pool/new_test.go":                    {packages: "./pool"},
		"pool/testdata/deep/main.go":          {packages: "./pool"},
		"go.mod":                              {packages: "./..."},
		"go.sum":                              {packages: "./..."},
		"pool/assets/page.js":                 {packages: "./pool"},
		"Makefile":                            {},
		"docs/jobs.md":                        {},
		"python/tests/test_new.py":            {tests: "python/tests/test_new.py"},
		"python/tests/worker_host.py":         {tests: "python/tests/test_turns.py"},
		"python/src/snakepit/_calls/wire.py":  {tests: "python/tests/test_planes.py python/tests/test_turns.py"},
		"python/src/snakepit/_lane/reader.py": {tests: "python/tests/test_lane_large.py"},
	} {
		t.Run(file, func(t *testing.T) {
			repository(t)
			put(t, file, "changed")
			git(t, "add", file)
			wantChanged(t, want.packages, "go")
			wantChanged(t, want.tests, "python")
		})
	}
}

func TestCleanTreeIsCheckedByItsLastCommit(t *testing.T) {
	repository(t)
	put(t, "root.go", "changed")
	commit(t)
	put(t, "pool/pool.go", "changed")
	if err := os.RemoveAll("gone"); err != nil {
		t.Fatal(err)
	}
	commit(t)
	put(t, "notes.txt", "a stray file hides nothing")
	wantChanged(t, "./pool", "go")
	wantChanged(t, ". ./pool", "go", "HEAD~2")
	put(t, "fresh/fresh.go", "package fresh")
	wantChanged(t, "./fresh ./pool", "go")
}
