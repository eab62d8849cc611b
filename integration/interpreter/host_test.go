//go:build integration && linux

package interpreter_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
)

const (
	// patience ends what hangs.
	patience = 3 * time.Minute
	segfault = "import ctypes; ctypes.string_at(0)"
)

// These are made once for all tests.
var (
	binary   string
	userLock sync.Mutex
	theUser  *account
)

func TestMain(m *testing.M) { os.Exit(program.Run(m, &binary)) }

// account is a user other than root, with a Python that it can run.
type account struct {
	Python string            `json:"python"`
	UID    int               `json:"uid"`
	Env    map[string]string `json:"env"`
}

// plainUser returns the tests' own user, unless that is root. Another user's Python lies beside the program, and goes with it.
func plainUser(tb testing.TB) (*account, error) {
	tb.Helper()
	userLock.Lock()
	defer userLock.Unlock()
	if theUser != nil {
		return theUser, nil
	}
	script := filepath.Join(program.Root(tb), "python", "tests", "plainuser.py")
	printed, err := exec.CommandContext(tb.Context(), program.Python(tb), script, filepath.Dir(binary)).Output()
	if err == nil {
		err = json.Unmarshal(printed, &theUser)
	}
	return theUser, err
}

// host is a `snakepit serve builtin:interpreter` with a data directory, and a client.
type host struct {
	*client.Client

	tb  testing.TB
	dir string // has all that the host and its workers write
	pid int
}

func newHost(tb testing.TB, knobs ...string) *host {
	tb.Helper()
	h := newFolder(tb)
	h.serve(interpreter.Adapter, knobs...)
	return h
}

// newFolder returns a host that doesn't run yet.
func newFolder(tb testing.TB) *host {
	tb.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // tb.TempDir is too long for the sockets below it
	h := &host{tb: tb, dir: dir}
	h.must(err)
	tb.Cleanup(func() { _ = os.RemoveAll(dir) })
	return h
}

func (h *host) serve(adapter string, knobs ...string) {
	tb, dir := h.tb, h.dir
	tb.Helper()
	user, err := plainUser(tb)
	h.must(err)
	h.must(os.Chown(dir, user.UID, -1))
	args := []string{"serve", adapter, "--data-dir", filepath.Join(dir, "data"), "-o", "json"}
	for _, knob := range append([]string{"python=" + user.Python, "call_timeout=" + patience.String(), "queue_timeout=2m"}, knobs...) {
		args = append(args, "--set", knob)
	}
	cmd := exec.Command(binary, args...)
	cmd.Dir, cmd.Stderr = dir, tb.Output()
	cmd.Env = append(os.Environ(), "HOME="+dir, "XDG_RUNTIME_DIR="+dir, "TMPDIR="+dir)
	for name, value := range user.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	if user.UID != os.Getuid() {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(user.UID), Gid: uint32(user.UID)}}
	}
	stdout, err := cmd.StdoutPipe()
	h.must(err)
	h.must(cmd.Start())
	h.pid = cmd.Process.Pid
	tb.Cleanup(func() { h.stop(cmd) })
	line, err := bufio.NewReader(stdout).ReadBytes('\n')
	h.must(err)
	var ready struct{ Socket string }
	h.must(json.Unmarshal(line, &ready))
	h.Client, err = client.Dial(tb.Context(), ready.Socket)
	h.must(err)
}

func (h *host) stop(cmd *exec.Cmd) {
	if h.Client != nil {
		_ = h.Close() // Its host ends next.
	}
	_ = cmd.Process.Signal(syscall.SIGTERM) // It may have ended.
	defer time.AfterFunc(patience, func() { _ = cmd.Process.Kill() }).Stop()
	if err := cmd.Wait(); err != nil {
		h.tb.Errorf("the host ended with %v", err)
	}
}

func (h *host) must(err error) {
	h.tb.Helper()
	if err != nil {
		h.tb.Fatal(err)
	}
}

func (h *host) session(id string) *interpreter.Client {
	return interpreter.New(h, snakepit.Session(id))
}

// run runs a cell that must come to its end.
func (h *host) run(id, code string) interpreter.Result {
	h.tb.Helper()
	result, err := h.session(id).Run(h.tb.Context(), code)
	h.must(err)
	if result.Error != nil {
		h.tb.Fatalf("%s: %q: %v\n%s%s", id, code, result.Error, result.Error.Traceback, result.Stderr)
	}
	return result
}

// crash runs a cell that must not come to its end.
func (h *host) crash(id, code string) interpreter.Result {
	h.tb.Helper()
	result, err := h.session(id).Run(h.tb.Context(), code)
	h.must(err)
	if result.Error == nil {
		h.tb.Fatalf("%s: %q has run to its end", id, code)
	}
	return result
}

func (h *host) wantTrue(id, code string) {
	h.tb.Helper()
	if got := h.run(id, code).Value; got != "True" {
		h.tb.Errorf("%s: %q gives %s", id, code, got)
	}
}

func (h *host) workerOfAnn() string {
	h.tb.Helper()
	details, err := h.SessionDetails(h.tb.Context(), "ann")
	h.must(err)
	return details.GetStatus().GetWorker()
}

// each runs f for the numbers below count, on two goroutines.
func (h *host) each(count int, f func(i int) error) {
	h.tb.Helper()
	var errs [2]error
	var calling sync.WaitGroup
	for first := range errs {
		calling.Go(func() {
			for i := first; i < count && errs[first] == nil; i += len(errs) {
				errs[first] = f(i)
			}
		})
	}
	calling.Wait()
	h.must(errors.Join(errs[:]...))
}

// usageAtRest waits until only the two workers are left that wait for a session, and the usage has stopped changing.
func (h *host) usageAtRest() (last usage) {
	h.tb.Helper()
	same := 0
	h.await("a host at rest", func() bool {
		workers, err := h.Workers(h.tb.Context(), "")
		h.must(err)
		now := h.usage()
		same++
		if now != last || len(workers) != 2 || workers[0].GetState() != "ready" || workers[1].GetState() != "ready" {
			same = 0
		}
		last = now
		return same == 5
	})
	return last
}

func (h *host) await(what string, isThere func() bool) {
	h.tb.Helper()
	if !h.poll(isThere) {
		h.tb.Fatalf("after %s: no sign of %s", patience, what)
	}
}

func (h *host) poll(isThere func() bool) bool {
	deadline := time.After(patience)
	for !isThere() {
		select {
		case <-time.After(50 * time.Millisecond):
		case <-deadline:
			return false
		}
	}
	return true
}
