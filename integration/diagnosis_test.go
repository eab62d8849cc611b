//go:build integration && linux

package integration_test

import (
	"context"
	"encoding/xml"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// freshWorker waits for a worker that answers, and returns its id.
func (r *restartable) freshWorker(t *testing.T) (id string) {
	t.Helper()
	eventually(t, "an idle worker", func() bool {
		all, _ := r.Workers(t.Context(), "")
		if len(all) == 1 && all[0].GetState() == "ready" && all[0].GetBusy() == 0 {
			id = all[0].GetId()
		}
		return id != "" && r.Call(t.Context(), "pid", nil, nil) == nil
	})
	return id
}

func TestErrorNamesTheFrameOfAHangOrCrash(t *testing.T) {
	slow.Test(t)
	for _, slots := range []string{"1", "2"} {
		r := newRestartable(t, "hanging.py", "pool_size=1", "slots="+slots, "start=fork", "cancel_grace=300ms", "crash_barrier=false", "breaker_threshold=1000")
		for _, how := range []string{"sleep", "loop", "deadlock", "gil", "await", "segfault", "abort", "exit"} {
			tool, timeout, hangs := "hang", 300*time.Millisecond, true
			switch how {
			case "await":
				tool = "hang_async"
			case "segfault", "abort", "exit":
				timeout, hangs = time.Minute, false
			}
			named, missed := 0, 0
			for range program.Rounds(1) {
				r.freshWorker(t)
				err := r.Call(t.Context(), tool, map[string]any{"how": how}, nil, snakepit.Timeout(timeout))
				text, d := fmt.Sprintf("%+v", err), errdefs.Of(err).Diagnosis
				switch {
				case strings.Contains(err.Error(), " in here;") && strings.Contains(text, "going to "+how) && d.Memory > 0 && d.RunTime > 0 && d.Stack[0].Function == tool:
					named++
				case hangs && errdefs.ReasonOf(err) == errdefs.Deadline && (d == nil || len(d.Stack) == 0):
					// A worker that gets no CPU in time has no stack. The tests of plugin wait for it.
					missed++
				default:
					t.Fatalf("%s with %s slots: %s", how, slots, text)
				}
			}
			t.Logf("%s with %s slots: named %d, missed %d", how, slots, named, missed)
		}
		r.host.stop(t, syscall.SIGTERM)
	}
}

func TestStackAndProfileShowAWorkerInService(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	r := newRestartable(t, "hanging.py", "pool_size=1")
	for _, how := range []string{"loop", "gil"} {
		worker, file := r.freshWorker(t), filepath.Join(r.dir, how+".svg")
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		ended := make(chan error, 1)
		go func() { ended <- r.Call(ctx, "hang", map[string]any{"how": how}, nil) }()
		eventually(t, "the stack has the tool", func() bool { return strings.Contains(r.must(t, "stack", worker), " in here\n") })
		r.must(t, "profile", worker, "--seconds", "0.3", "--out", file)
		if svg, _ := os.ReadFile(file); xml.Unmarshal(svg, new(struct{})) != nil || !strings.Contains(string(svg), "here (hanging.py:") {
			t.Errorf("%s: %s", how, svg)
		}
		cancel()
		if err := <-ended; errdefs.ReasonOf(err) != errdefs.Cancelled {
			t.Errorf("the tool was disturbed: %v", err)
		}
	}
}

func TestCrashIsListedAfterItsHostIsGone(t *testing.T) {
	t.Parallel()
	r := newRestartable(t, "hanging.py", "pool_size=1")
	worker := r.freshWorker(t)
	r.run(t, "call", "hang", "how=segfault", "--session", "s")
	r.host.stop(t, syscall.SIGTERM)
	text := r.must(t, "crashes") + r.must(t, "crashes", worker)
	for _, want := range []string{worker, "signal SIGSEGV", "session s, tool hang", "14 bytes of arguments", "hanging.py:21 in here", "going to segfault"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

func TestServeWarnsThatTheDebuggersPortIsTaken(t *testing.T) {
	t.Parallel()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	p := newPlace(t)
	s := p.serve(t, p.adapter(t, "hanging.py"), "--debug="+port)
	s.stop(t, syscall.SIGTERM)
	if !strings.Contains(s.stderr.String(), "port is taken") {
		t.Errorf("the log is %q", s.stderr)
	}
}

func TestBreakpointGetsTheTerminal(t *testing.T) {
	t.Parallel()
	p := newPlace(t)
	args := []string{"call", p.adapter(t, "hanging.py"), "--debug", "stop", "x=20", "--set", "python=" + program.Python(t)}
	if out := p.runWithInput(t, "next\np x * 111\ncontinue\n", args...); out.stdout != "42\n" || !strings.Contains(out.stderr, ") 2220") {
		t.Errorf("%+v", out)
	}
	if out := p.run(t, args...); !strings.Contains(out.stderr, "BdbQuit") {
		t.Errorf("without input: %+v", out)
	}
}
