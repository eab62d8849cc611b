//go:build integration && linux

package hostbench_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// patience ends what hangs.
const patience = 3 * time.Minute

// host is a `snakepit serve` with a data directory and a client.
type host struct {
	*client.Client

	b       *testing.B
	program string
	adapter string
	dir     string
	socket  string
	knobs   []string
	cmd     *exec.Cmd // nil: it doesn't run
}

// newHost serves arrays.py.
func newHost(b *testing.B, room int, knobs ...string) *host {
	b.Helper()
	return serve(b, "testdata/arrays.py", room, knobs...)
}

// serve starts a host, or skips the benchmark if the disk lacks room for so many bytes of checkpoints and plain pickles.
// The host has two workers, unless a knob says otherwise.
func serve(b *testing.B, adapter string, room int, knobs ...string) *host {
	b.Helper()
	return serveBy(b, filepath.Join(program.Root(b), "bin", "snakepit"), adapter, room, knobs...)
}

func serveBy(b *testing.B, path, adapter string, room int, knobs ...string) *host {
	b.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // b.TempDir is too long for the sockets below it
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = os.RemoveAll(dir) })
	program.NeedDisk(b, dir, int64(room+gib))
	h := &host{b: b, program: path, adapter: adapter, dir: dir, knobs: knobs}
	b.Cleanup(h.stop)
	h.start()
	return h
}

func (h *host) start() {
	h.b.Helper()
	args := []string{"serve", h.adapter, "--data-dir", filepath.Join(h.dir, "data"), "-o", "json"}
	for _, knob := range append([]string{"python=" + program.Python(h.b), "pool_size=2", "queue_timeout=" + patience.String()}, h.knobs...) {
		args = append(args, "--set", knob)
	}
	cmd := h.command(args...)
	stdout, err := cmd.StdoutPipe()
	h.must(err)
	h.must(cmd.Start())
	h.cmd = cmd
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	h.must(err)
	var ready struct{ Socket string }
	h.must(json.Unmarshal(line, &ready))
	h.socket = ready.Socket
	h.Client, err = client.Dial(h.b.Context(), h.socket)
	h.must(err)
}

func (h *host) command(args ...string) *exec.Cmd {
	h.b.Helper()
	cmd := exec.Command(h.program, args...)
	cmd.Env = append(os.Environ(), "HOME="+h.dir, "XDG_RUNTIME_DIR="+h.dir)
	cmd.Stderr = os.Stderr
	return cmd
}

func (h *host) stop() {
	if h.Client != nil {
		_ = h.Close() // Its host ends next.
		h.Client = nil
	}
	if h.cmd == nil {
		return
	}
	cmd := h.cmd
	h.cmd = nil
	_ = cmd.Process.Signal(syscall.SIGTERM) // It may have ended.
	defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
	if err := cmd.Wait(); err != nil {
		h.b.Errorf("the host ended with %v", err)
	}
}

func (h *host) must(err error) {
	h.b.Helper()
	if err != nil {
		h.b.Fatal(err)
	}
}

func (h *host) call(session, tool string, args map[string]any, result any) error {
	return h.Call(h.b.Context(), tool, args, result, snakepit.Session(session), snakepit.Timeout(patience))
}

func (h *host) fill(session string, size int) {
	h.b.Helper()
	h.must(h.call(session, "fill", map[string]any{"size": size}, nil))
}

// touch makes a small call, and returns its time.
func (h *host) touch(session string) time.Duration {
	h.b.Helper()
	began := time.Now()
	h.must(h.call(session, "touch", nil, nil))
	return time.Since(began)
}

// plainDump returns the median time of a pickle.dump with fsync of the session's objects.
func (h *host) plainDump(session string) time.Duration {
	h.b.Helper()
	var times []time.Duration
	for range 3 {
		var seconds float64
		h.must(h.call(session, "dump", map[string]any{"path": filepath.Join(h.dir, "plain.pickle")}, &seconds))
		times = append(times, time.Duration(seconds*float64(time.Second)))
	}
	return program.Median(times)
}

func (h *host) memoryOf(session string) *snakepitv1.SessionMemoryStatus {
	h.b.Helper()
	details, err := h.SessionDetails(h.b.Context(), session)
	h.must(err)
	return details.GetStatus().GetMemory()
}

// hasCheckpoint reports whether the session has a checkpoint that was taken after a moment.
func (h *host) hasCheckpoint(session string, after time.Time) bool {
	h.b.Helper()
	return h.memoryOf(session).GetCheckpointAt().AsTime().After(after)
}

func (h *host) awaitSleep(session string) {
	h.b.Helper()
	h.await("the sleep of "+session, func() bool { return h.memoryOf(session).GetAsleep() })
}

func (h *host) await(what string, isThere func() bool) {
	h.b.Helper()
	deadline := time.After(patience)
	for !isThere() {
		select {
		case <-time.After(5 * time.Millisecond):
		case <-deadline:
			h.b.Fatalf("after %s: no sign of %s", patience, what)
		}
	}
}

// stored returns the size of each file in some folders of the store.
func (h *host) stored(folders ...string) map[string]int {
	h.b.Helper()
	sizes := map[string]int{}
	for _, folder := range folders {
		files, err := os.ReadDir(filepath.Join(h.dir, "data", "memory", folder))
		h.must(err)
		for _, file := range files {
			if info, err := file.Info(); err == nil { // A collection may remove it meanwhile.
				sizes[file.Name()] = int(info.Size())
			}
		}
	}
	return sizes
}

// addedBytes sums the files that only after has.
func addedBytes(before, after map[string]int) (sum int) {
	for file, size := range after {
		if _, isOld := before[file]; !isOld {
			sum += size
		}
	}
	return sum
}

// resident returns the anonymous memory of the host and that of its workers, in bytes.
func (h *host) resident() (own, workers int) {
	h.b.Helper()
	all, err := h.Workers(h.b.Context(), "")
	h.must(err)
	for _, w := range all {
		workers += h.mapped(int(w.GetPid()), "Anonymous")
	}
	return h.mapped(h.cmd.Process.Pid, "Anonymous"), workers
}

// mapped returns a field of a process's smaps_rollup, in bytes.
func (h *host) mapped(pid int, field string) int {
	h.b.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	h.must(err)
	_, rest, _ := strings.Cut(string(text), "\n"+field+":")
	var amount int
	_, err = fmt.Sscan(rest, &amount)
	h.must(err)
	return amount * kib
}
