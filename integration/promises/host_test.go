//go:build integration && linux

package promises_test

import (
	"context"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// host is a running `snakepit serve`, with a client on its socket. The machine's commands go to it.
type host struct {
	*machine
	*client.Client

	ready   readyLine
	process *census.Held
	output  string // the path of its standard output
}

// readyLine is what a host prints once it serves.
type readyLine struct {
	Socket  string `json:"socket"`
	URL     string `json:"url"`
	Node    string `json:"node_id"`
	Address string `json:"cluster_address"`
}

// serve starts a host with one worker of tools.py, unless the knobs say otherwise, and waits until it's ready.
func (m *machine) serve(t *testing.T, knobs ...string) *host {
	t.Helper()
	h := m.launch(t, set(append([]string{"adapter=tools.py", "pool_size=1"}, knobs...)...)...)
	h.awaitReady(t)
	return h
}

// knobs are those of each host. A call may wait as long as a worker needs to start on a busy machine.
func (m *machine) knobs() []string {
	return []string{"python=" + m.python, "queue_timeout=" + patience.String(), "call_timeout=" + patience.String()}
}

func set(knobs ...string) (flags []string) {
	for _, knob := range knobs {
		flags = append(flags, "--set", knob)
	}
	return flags
}

// launch starts a host, which is stopped at the end of the test. A failed test shows its log.
func (m *machine) launch(t *testing.T, flags ...string) *host {
	t.Helper()
	output, log := tempFile(t), tempFile(t)
	defer output.Close()
	defer log.Close()
	// The host outlives t.Context, which ends before the clean-up.
	cmd := m.command(context.WithoutCancel(t.Context()), m.program, slices.Concat([]string{"serve", "-o", "json"}, set(m.knobs()...), flags)...)
	cmd.Stdout, cmd.Stderr = output, log
	must(t, cmd.Start())
	h := &host{machine: m, process: watch(t, cmd.Process.Pid), output: output.Name()}
	t.Cleanup(func() {
		h.process.Signal(syscall.SIGCONT)
		h.process.Signal(syscall.SIGTERM)
		if h.process.Ended(patience)[0].IsZero() {
			t.Error("the host doesn't stop")
		}
		h.process.Signal(syscall.SIGKILL)
		h.process.Close()
		_ = cmd.Wait() // Many tests kill their host.
		if t.Failed() {
			t.Logf("the log of the host in %s:\n%s", m.dir, read(t, log.Name()))
		}
	})
	return h
}

func tempFile(t *testing.T) *os.File {
	t.Helper()
	file, err := os.CreateTemp(t.TempDir(), "")
	must(t, err)
	return file
}

// watch holds a live process by a pidfd, which the caller closes.
func watch(t *testing.T, pid int) *census.Held {
	t.Helper()
	stat, err := proc.Read(pid)
	must(t, err)
	held, err := census.Hold(stat.ID)
	must(t, err)
	return held
}

func (h *host) awaitReady(t *testing.T) {
	t.Helper()
	eventually(t, "the host is ready or has ended", func() bool {
		return strings.Contains(read(t, h.output), "\n") || !h.process.Ended(0)[0].IsZero()
	})
	line, _, _ := strings.Cut(read(t, h.output), "\n")
	h.ready = decode[readyLine](t, line)
	h.Client = dial(t, h.ready.Socket)
}

func dial(t *testing.T, target string, options ...client.Option) *client.Client {
	t.Helper()
	c, err := client.Dial(t.Context(), target, options...)
	must(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// kill kills the host alone, and waits for its end.
func (h *host) kill(t *testing.T) {
	t.Helper()
	h.process.Signal(syscall.SIGKILL)
	awaitEnd(t, "the host", h.process)
}

func awaitEnd(t *testing.T, who string, process *census.Held) {
	t.Helper()
	if process.Ended(patience)[0].IsZero() {
		t.Fatalf("%s is still alive after %s", who, patience)
	}
}

// upgrade runs `snakepit upgrade`, and follows the host into its new process.
func (h *host) upgrade(t *testing.T) {
	t.Helper()
	h.snakepit(t, "upgrade")
	old := h.process
	status, err := dial(t, h.ready.Socket).Status(t.Context())
	must(t, err)
	h.process = watch(t, int(status.GetPid()))
	t.Cleanup(func() { // The old process first finishes its HTTP requests.
		defer old.Close()
		awaitEnd(t, "the process from before the upgrade", old)
	})
}
