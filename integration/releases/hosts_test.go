//go:build integration && unix

package releases_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
)

// waitTime bounds a host's start, its stop, and each wait for a fact.
const waitTime = 3 * time.Minute

// version is the program and the SDK of a release or of the working tree, in one test's folder.
type version struct {
	program, sdk string // sdk is empty for a pack, which has its own
	dir          string
	env          []string // further variables of its commands
}

// versions builds the programs of a release and of the working tree, which share a new folder.
func versions(t *testing.T, r release.Release) (old, today version) {
	t.Helper()
	root := program.Root(t)
	tree, err := r.Tree(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	built := func(tree string) version {
		v := version{program: filepath.Join(t.TempDir(), "snakepit"), sdk: filepath.Join(tree, "python", "src")}
		mustRun(t, tree, "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", v.program, "./cmd/host")
		return v
	}
	return built(tree), built(root)
}

// inNewFolder gives both versions one empty folder, with the adapter.
func inNewFolder(t *testing.T, old, today version) (version, version) {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // t.TempDir is too long for the sockets below it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	t.Cleanup(func() {
		eventually(t, "no process is left in "+dir, func() bool { return !strings.Contains(commandLines(t), dir) })
	})
	copyFile(t, os.DirFS("testdata"), "keeper.py", dir)
	old.dir, today.dir = dir, dir
	return old, today
}

// commandLines are those of all processes. It's for clean-ups, which run after the test's context has ended.
func commandLines(t *testing.T) string {
	t.Helper()
	lines, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, file := range lines {
		line, _ := os.ReadFile(file) // empty: the process has ended
		all.Write(line)
	}
	return all.String()
}

func (v version) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := command(ctx, v.dir, v.program, args...)
	inherited := slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "SNAKEPIT_") })
	cmd.Env = slices.Concat(inherited, []string{"HOME=" + v.dir, "XDG_STATE_HOME=" + v.dir, "XDG_RUNTIME_DIR=" + v.dir}, v.env)
	return cmd
}

// try runs a command on the data directory with this name.
func (v version) try(t *testing.T, data string, args ...string) (string, error) {
	t.Helper()
	out, err := output(v.command(bounded(t), append(args, "--data-dir", filepath.Join(v.dir, data))...))
	return strings.TrimSpace(out), err
}

func (v version) must(t *testing.T, data string, args ...string) string {
	t.Helper()
	out, err := v.try(t, data, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// ask runs a command with -o json.
func ask[T any](t *testing.T, v version, data string, args ...string) T {
	t.Helper()
	var answer T
	out := v.must(t, data, append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(out), &answer); err != nil {
		t.Fatalf("snakepit %s: %v in %q", strings.Join(args, " "), err, out)
	}
	return answer
}

// host is a running `snakepit serve`.
type host struct {
	cmd    *exec.Cmd
	stdout io.Reader
	log    bytes.Buffer
	wait   func() error
	ready  struct {
		NodeID  string `json:"node_id"`
		Address string `json:"cluster_address"`
		URL     string `json:"url"`
	}
}

// launch starts a host on the data directory with this name. It's stopped with the test.
func (v version) launch(t *testing.T, data string, more ...string) *host {
	t.Helper()
	args := []string{
		"serve", "-o", "json", "--adapter", filepath.Join(v.dir, "keeper.py"), "--workers", "1", "--data-dir", filepath.Join(v.dir, data),
		"--set", "python=" + program.Python(t), "--set", "orphan_grace=0", "--set", "node=" + data,
	}
	if v.sdk != "" {
		args = append(args, "--set", "env=PYTHONPATH="+v.sdk)
	}
	h := &host{cmd: v.command(context.WithoutCancel(t.Context()), append(args, more...)...)}
	h.cmd.Stderr, h.wait = &h.log, sync.OnceValue(h.cmd.Wait)
	var err error
	if h.stdout, err = h.cmd.StdoutPipe(); err != nil {
		t.Fatal(err)
	}
	if err := h.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		h.end(syscall.SIGKILL)
		if t.Failed() {
			t.Logf("the log of %s with %s:\n%s", data, v.sdk, &h.log)
		}
	})
	return h
}

// serve launches a host and waits until it's ready.
func (v version) serve(t *testing.T, data string, more ...string) *host {
	t.Helper()
	h := v.launch(t, data, more...)
	h.awaitReady(t)
	return h
}

func (h *host) awaitReady(t *testing.T) {
	t.Helper()
	defer time.AfterFunc(waitTime, h.kill).Stop()
	if err := json.NewDecoder(h.stdout).Decode(&h.ready); err != nil {
		t.Fatalf("%s prints no ready line: %v", h.cmd, err)
	}
}

func (h *host) kill() { _ = h.cmd.Process.Kill() } // it may have ended

// end signals the host, and returns its exit code.
func (h *host) end(signal syscall.Signal) int {
	defer time.AfterFunc(waitTime, h.kill).Stop()
	_ = h.cmd.Process.Signal(signal) // it may have ended
	_ = h.wait()                     // the exit code says how
	return h.cmd.ProcessState.ExitCode()
}

func (h *host) stop(t *testing.T) {
	t.Helper()
	if code := h.end(syscall.SIGTERM); code != 0 {
		t.Fatalf("%s stops with exit code %d", h.cmd, code)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline, tick := time.After(waitTime), time.Tick(100*time.Millisecond)
	for !holds() {
		select {
		case <-tick:
		case <-deadline:
			t.Fatalf("not after %s: %s", waitTime, what)
		}
	}
}
