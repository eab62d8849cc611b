//go:build integration && linux

package interpreter_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/adapters/interpreter"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func names(files []interpreter.FileEntry) (found []string) {
	for _, file := range files {
		found = append(found, file.Name)
	}
	return found
}

func TestNewsOfAWithheldResultIsToldByTheNext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "session_durability=sync", "max_session_memory=1MiB")
	h.run("ann", "import os; x = 1; g = (n for n in [])")
	h.must(h.KillWorker(t.Context(), h.workerOfAnn()))
	for _, code := range []string{
		"open('a', 'w').close(); large = os.urandom(2 << 20)",
		"x = 2; open('b', 'w').close(); os._exit(1)",
	} {
		if _, err := h.session("ann").Run(t.Context(), code); errdefs.ReasonOf(err) != errdefs.PayloadTooLarge {
			t.Fatalf("%s: %v", code, err)
		}
	}
	got := h.run("ann", "del large; x")
	if got.Value != "1" || !got.PreviousRolledBack || got.State != interpreter.Restored ||
		!slices.Equal(got.NotKept, []string{"g"}) || !slices.Equal(names(got.Files), []string{"a", "b"}) {
		t.Errorf("the next result: %+v", got)
	}
	if got = h.run("ann", "x"); got.PreviousRolledBack || got.State != interpreter.Kept || len(got.Files)+len(got.Notes) > 0 {
		t.Errorf("the result after that: %+v", got)
	}
}

func TestCrashWhoseCheckpointOutlastsTheDeadlineIsToldAfterASleep(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "session_durability=sync", "sleep_after=1s")
	h.run("ann", "import os, time; x = 1\nclass Slow:\n def __reduce__(self):\n  time.sleep(4 * os.path.exists('f')); return Slow, ()\nslow = Slow()")
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if _, err := h.session("ann").Run(ctx, "x = 2; open('f', 'w').close(); os._exit(1)"); errdefs.ReasonOf(err) != errdefs.Deadline {
		t.Fatalf("got %v", err)
	}
	h.await("the session's sleep", func() bool {
		details, err := h.SessionDetails(t.Context(), "ann")
		h.must(err)
		return details.GetStatus().GetMemory().GetAsleep()
	})
	if got := h.run("ann", "os.remove('f'); x"); got.Value != "1" || !got.PreviousRolledBack {
		t.Errorf("got %+v", got)
	}
}

func TestRefusedCallWithAnOldIDRepeatsNoNews(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newHost(t, "adapter_args=preload=", "result_ttl=1s")
	run := func(args map[string]any) error {
		_, err := snakepit.Call[any](t.Context(), h, "run", args, snakepit.Session("ann"), snakepit.CallID("again"))
		return err
	}
	h.must(run(map[string]any{"code": "open('f', 'w').close()\n" + segfault}))
	h.await("the end of the kept result", func() bool {
		return errdefs.ReasonOf(run(map[string]any{"code": "1", "timeout": "soon"})) == errdefs.InvalidArguments
	})
	if got := h.run("ann", "1"); got.PreviousRolledBack || len(got.Files) > 0 {
		t.Errorf("got %+v", got)
	}
}
