package cli

import (
	"bytes"
	"context"
	"iter"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// fakeHost answers as a host would, and remembers what it was asked.
type fakeHost struct {
	fakeCluster
	fakeOverrides
	moves fakeMoves

	tools     []snakepit.Tool
	status    backend.Status
	statusErr error
	workers   []backend.WorkerStatus
	sessions  []backend.SessionStatus
	askedMu   sync.Mutex // guards asked in the methods that `sessions close --idle` calls at once
	details   []backend.SessionDetails
	progress  []snakepit.Progress
	give      [][]byte // the chunks, or the result
	err       error    // how a call ends
	block     bool     // it ends with its context only
	ended     error    // why the host ends by itself
	endsWell  bool     // it does, for no such reason
	onWait    func()   // called when a command begins to wait
	report    assembly.Report

	reload   backend.ConfigReload
	reloaded chan struct{}    // gets a value when reload was asked for; may be nil
	hangups  chan<- os.Signal // where a command waits for SIGHUP

	calls  []backend.Invocation
	asked  []string         // of reload, drain, kill, and closing sessions
	busy   map[string]error // what CloseSession gives
	steps  []backend.ReloadStep
	closed int

	offered  []snakepit.HostTool
	offerErr error
	shut     []error // of the contexts that Shutdown got, when it was over
}

func (h *fakeHost) Tools(context.Context) ([]snakepit.Tool, error) { return h.tools, nil }

func (h *fakeHost) Offer(_ context.Context, t snakepit.HostTool) error {
	h.offered = append(h.offered, t)
	return h.offerErr
}

func (h *fakeHost) Status(context.Context) (backend.Status, error) { return h.status, h.statusErr }

func (h *fakeHost) Workers(context.Context) ([]backend.WorkerStatus, error) { return h.workers, nil }

func (h *fakeHost) Sessions(context.Context, string) ([]backend.SessionStatus, error) {
	return h.sessions, nil
}

func (h *fakeHost) Session(_ context.Context, id string) (backend.SessionDetails, error) {
	h.askedMu.Lock()
	defer h.askedMu.Unlock()
	h.asked = append(h.asked, "show "+id)
	for _, s := range h.details {
		if s.ID == id {
			return s, nil
		}
	}
	return backend.SessionDetails{}, errdefs.New(errdefs.SessionNotFound, "no session %q", id)
}

func (h *fakeHost) CloseSession(_ context.Context, id string) error {
	h.askedMu.Lock()
	defer h.askedMu.Unlock()
	h.asked = append(h.asked, "close "+id)
	return h.busy[id]
}

// CloseIdleSession leaves a session that is in busy, as if it had just got a call.
func (h *fakeHost) CloseIdleSession(_ context.Context, id string, _ time.Duration) (bool, error) {
	h.askedMu.Lock()
	defer h.askedMu.Unlock()
	if err, isBusy := h.busy[id]; isBusy {
		return false, err
	}
	h.asked = append(h.asked, "close "+id)
	return true, nil
}

func (h *fakeHost) TerminateSession(_ context.Context, id string) error {
	h.asked = append(h.asked, "terminate "+id)
	return nil
}

func (h *fakeHost) EraseSessions(_ context.Context, ids ...string) ([]string, error) {
	for _, id := range ids {
		h.asked = append(h.asked, "erase "+id)
	}
	return nil, nil
}

func (h *fakeHost) Close() error { h.closed++; return nil }

func (h *fakeHost) Membership() (id, address string) { return "", "" }

func (h *fakeHost) Quorum() bool { return true }

func (h *fakeHost) Socket() string { return "/run/snakepit/1/api.sock" }

func (h *fakeHost) Call(ctx context.Context, inv backend.Invocation) ([]byte, error) {
	var result []byte
	for v, err := range h.Stream(ctx, inv) {
		if err != nil {
			return nil, err
		}
		result = v
	}
	return result, nil
}

func (h *fakeHost) Stream(ctx context.Context, inv backend.Invocation) iter.Seq2[[]byte, error] {
	if inv.OnProgress != nil {
		for _, p := range h.progress {
			inv.OnProgress(p)
		}
	}
	inv.OnProgress = nil // functions can't be compared
	h.calls = append(h.calls, inv)
	return func(yield func([]byte, error) bool) {
		for _, v := range h.give {
			if !yield(v, nil) {
				return
			}
		}
		if h.block {
			if h.onWait != nil {
				h.onWait()
			}
			<-ctx.Done()
			yield(nil, ctx.Err())
			return
		}
		if h.err != nil {
			yield(nil, h.err)
		}
	}
}

func (h *fakeHost) Wait(ctx context.Context) error {
	if h.onWait != nil {
		h.onWait()
	}
	if h.ended != nil || h.endsWell {
		return h.ended
	}
	<-ctx.Done()
	return ctx.Err()
}

func (h *fakeHost) Shutdown(ctx context.Context) error {
	if h.block {
		<-ctx.Done()
	}
	h.shut = append(h.shut, ctx.Err())
	return nil
}

// outcome is what one command line did.
type outcome struct {
	code           int
	stdout, stderr string
	launched       []backend.LaunchOptions
	dialled        []string
	swept          []assembly.CleanupConfig
}

// runWith runs a command line in which every host is h.
func runWith(ctx context.Context, t *testing.T, h *fakeHost, force <-chan struct{}, args ...string) outcome {
	t.Helper()
	return runWithEnv(ctx, t, h, force, nil, args...)
}

// runWithEnv is runWith with variables in the environment.
func runWithEnv(ctx context.Context, t *testing.T, h *fakeHost, force <-chan struct{}, environ []string, args ...string) outcome {
	t.Helper()
	var o outcome
	var stdout, stderr bytes.Buffer
	p := newProgram(strings.NewReader(`{"from": "stdin"}`), &stdout, &stderr)
	p.force = force
	home := t.TempDir()
	p.environ = func() []string { return environ }
	p.getenv = func(name string) string {
		for _, pair := range append(slices.Clone(environ), "HOME="+home, "XDG_RUNTIME_DIR="+home) {
			if value, ok := strings.CutPrefix(pair, name+"="); ok {
				return value
			}
		}
		return ""
	}
	p.hangups = func(c chan<- os.Signal) { h.hangups = c }
	p.dial = func(_ context.Context, target string) (backend.Host, error) {
		o.dialled = append(o.dialled, target)
		return h, nil
	}
	p.launch = func(ctx context.Context, l backend.LaunchOptions) (backend.LocalHost, error) {
		o.launched = append(o.launched, l)
		return h, ctx.Err()
	}
	p.runCleanup = func(_ context.Context, cfg assembly.CleanupConfig) (assembly.Report, error) {
		o.swept = append(o.swept, cfg)
		return h.report, h.err
	}
	p.detect = func(context.Context) (hardware.Hardware, error) { return fixedHardware(), nil }
	p.offline = fakeOffline{h}
	o.code = p.run(ctx, args)
	o.stdout, o.stderr = stdout.String(), stderr.String()
	return o
}

// runOn runs a command line against a running host h.
func runOn(t *testing.T, h *fakeHost, args ...string) outcome {
	t.Helper()
	return runWith(t.Context(), t, h, nil, append(args, "--host", "/fake.sock")...)
}

// pack encodes values, one after the other.
func pack(t *testing.T, list ...any) [][]byte {
	t.Helper()
	var out [][]byte
	for _, v := range list {
		b, err := values.Encode(v)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, b)
	}
	return out
}

func fixedTools() []snakepit.Tool {
	return []snakepit.Tool{
		{
			Name: "predict", Pool: "default", Description: "Guess digits.\n\nThe nearest come first.", Idempotent: true,
			InputSchema:  `{"type":"object","properties":{"top":{"type":"integer","default":3,"minimum":1},"pixels":{"type":"array","items":{"type":"number"}},"near":{"anyOf":[{"$ref":"#/$defs/Guess"},{"type":"null"}],"default":null}},"required":["pixels"],"$defs":{"Guess":{"type":"object","title":"Guess","properties":{"label":{"type":"integer"},"score":{"type":"number"}},"required":["label"]}}}`,
			OutputSchema: `{"type":"array","items":{"$ref":"#/$defs/Guess"},"$defs":{"Guess":{"type":"object","title":"Guess","properties":{"label":{"type":"integer"},"score":{"type":"number"}},"required":["label"]}}}`,
		},
		{Name: "train", Pool: "default", Description: "Learn.", Stream: true, Timeout: 90 * time.Second, InputSchema: `{"type":"object","properties":{"epochs":{"type":"integer"}},"required":["epochs"]}`},
		{Name: "validate", Description: "Check an order.", InputSchema: `{"type":"object"}`},
	}
}

func toolFailure() error {
	e := errdefs.New(errdefs.PythonException, "ValueError: n is %d", 3)
	e.Exception = &errdefs.Exception{
		Type: "ValueError", Bases: []string{"Exception", "BaseException"}, Message: "n is 3",
		Traceback: "Traceback (most recent call last):\n  File \"tools.py\", line 3, in f\nValueError: n is 3\n",
	}
	e.Hint = "give an even n"
	e.MayHaveRun = true
	return e.At(errdefs.Where{Pool: "default", Worker: "default-1", Tool: "f"})
}

// bareProgram has no environment and no host to talk to.
func bareProgram() (p *program, stderr *bytes.Buffer) {
	stderr = new(bytes.Buffer)
	p = newProgram(strings.NewReader(""), new(bytes.Buffer), stderr)
	p.getenv = func(string) string { return "" }
	p.environ = func() []string { return nil }
	return p, stderr
}

func (h *fakeHost) Upgrade(context.Context) (int, error) {
	h.status.PID = 4712
	return 4712, nil
}

func (h *fakeHost) Heir() int { return 0 }

func (h *fakeHost) Left() bool { return h.left }

func (h *fakeHost) ReloadConfig(context.Context) (backend.ConfigReload, error) {
	if h.reloaded != nil {
		h.reloaded <- struct{}{}
	}
	return h.reload, h.err
}

func (h *fakeHost) Reload(_ context.Context, pool string, step func(backend.ReloadStep)) error {
	h.asked = append(h.asked, "reload "+pool)
	for _, s := range h.steps {
		step(s)
	}
	return h.err
}

func (h *fakeHost) DrainWorker(_ context.Context, id string) error {
	h.asked = append(h.asked, "drain "+id)
	return h.err
}

func (h *fakeHost) KillWorker(_ context.Context, id string) error {
	h.asked = append(h.asked, "kill "+id)
	return h.err
}

func (*fakeHost) AcceptSessionLoss(context.Context, string) (bool, error) { return true, nil }

func (*fakeHost) MoveSessionToPool(context.Context, string, string) (string, error) {
	return "main", nil
}

func (*fakeHost) CopySession(_ context.Context, from, _ string) error {
	return errdefs.New(errdefs.SessionNotFound, "no session %q", from)
}
