//go:build unix

package sdk

import (
	"context"
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestOutputIsBoundedAndItsEndKept(t *testing.T) {
	t.Parallel()
	var progress []string
	tools := tools{dir: t.TempDir(), progress: func(line string) { progress = append(progress, line) }}
	tail, err := tools.run(t.Context(), "/bin/sh", "-c",
		`echo "Downloading grpcio.whl (7 MB)"; i=0; while [ $i -lt 100 ]; do echo "line $i"; i=$((i+1)); done; head -c 100000 /dev/zero | tr '\0' x; echo; echo last >&2; exit 3`)
	if len(tail) != maxLines || tail[maxLines-1] != "last" || len(tail[maxLines-2]) != maxLine {
		t.Errorf("kept %d lines: %.100q", len(tail), tail)
	}
	if len(progress) != 1 || !strings.Contains(progress[0], "grpcio") {
		t.Errorf("progress %q", progress)
	}
	var e *errdefs.Error
	if !errors.As(failure(t.Context(), err, "install it", "/usr/bin/pip", tail), &e) || e.Exit == nil || e.Exit.Code != 3 {
		t.Errorf("the error is %v", e)
	}
}

// What pip has started must not go on after Ctrl-C.
func TestInterruptReachesWhatAProgramHasStarted(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("sleep"); err != nil {
		t.Skip(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	tools := tools{dir: t.TempDir(), progress: func(string) { cancel() }}
	_, err := tools.run(ctx, "/bin/sh", "-c", `sh -c 'echo "Downloading it"; exec sleep 600'; echo over`)
	if errors.Is(err, exec.ErrWaitDelay) { // a process still had the output when the time was up
		t.Error("a process went on")
	}
	if got := failure(ctx, err, "install it", "pip", nil); errdefs.ReasonOf(got) != errdefs.Cancelled {
		t.Errorf("%v is told as %v", err, got)
	}
}

func TestOnlyAFreeThreadedPythonWithoutAWheelIsNamed(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before    state
		installer string
		isNamed   bool
	}{
		"no wheel":        {state{FreeThreaded: true}, "false", true},
		"a wheel":         {state{FreeThreaded: true}, "true", false},
		"grpcio is there": {state{FreeThreaded: true, Pins: []string{"grpcio==1.70.0"}}, "false", false},
		"the GIL":         {state{}, "false", false},
	} {
		said := ""
		tools := tools{dir: t.TempDir(), progress: func(line string) { said += line }}
		hint := tools.checkGRPCIO(t.Context(), "python", c.before, []string{c.installer})
		if strings.Contains(hint, "free-threaded") != c.isNamed || strings.Contains(said, "free-threaded") != c.isNamed {
			t.Errorf("%s: said %q, and the hint is %q", name, said, hint)
		}
	}
}
