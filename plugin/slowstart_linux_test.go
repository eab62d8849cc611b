package plugin_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// late is a context whose time is up when a program has opened its file: a start that takes too
// long, without a guess at how long it takes to get that far.
type late struct {
	context.Context //nolint:containedctx // it is one
	file            string
	done            chan struct{}
}

func newLate(t *testing.T) *late {
	t.Helper()
	c := &late{context.Background(), filepath.Join(t.TempDir(), "reached"), make(chan struct{})}
	if err := syscall.Mkfifo(c.file, 0o600); err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = os.ReadFile(c.file) // it blocks until the program has opened it
		close(c.done)
	}()
	return c
}

func (c *late) Done() <-chan struct{} { return c.done }

func (c *late) Err() error {
	select {
	case <-c.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func TestAStartThatTakesTooLongSaysWhatItWasDoing(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	const (
		reach   = "open(__import__('os').environ['REACHED'], 'w').close(); "
		adapter = "from snakepit import Adapter, tool\nclass Slow(Adapter):\n    @tool\n    def f(self) -> int: return 1\n"
	)
	for name, c := range map[string]struct {
		source, want string
		fork         bool
	}{
		"import sleeps":        {reach + "import time; time.sleep(60)\n", "it was importing the adapter, at FILE, line 1, in <module>", false},
		"import holds the GIL": {reach + "import ctypes; ctypes.PyDLL(None).sleep(60)\n", "it was importing the adapter, at FILE, line 1, in <module>", false},
		"setup sleeps":         {adapter + "    def setup(self): " + reach + "__import__('time').sleep(60)\n", "it was in the adapter's setup, at FILE, line 5, in setup", false},
		"setup sleeps, forked": {adapter + "    def setup(self): " + reach + "__import__('time').sleep(60)\n", "it was in the adapter's setup, at FILE, line 5, in setup", true},
		"setup waits":          {adapter + "    async def setup(self): " + reach + "await __import__('asyncio').sleep(60)\n", "it was in the adapter's setup", false},
		"a program is waited for": {
			adapter + "    def __init__(self): " + reach + "__import__('subprocess').run(['sleep', '60'])\n",
			"it was making an instance of the adapter's class, at FILE, line 5, in __init__", false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ctx := spec(t, c.source), newLate(t)
			s.Settings.Fork = c.fork
			s.Command.Env = append(s.Command.Env, "REACHED="+ctx.file)
			_, err := launcher(t).Launch(ctx, s, noTools{})
			want := strings.ReplaceAll(c.want, "FILE", s.Command.Args[len(s.Command.Args)-1])
			if errdefs.ReasonOf(err) != errdefs.StartFailed || !strings.Contains(err.Error(), want) {
				t.Errorf("Launch = %v, want start_failed with %q", err, want)
			}
		})
	}
}

func TestEveryStartThatTakesTooLongShowsItsMainThread(t *testing.T) {
	t.Parallel()
	const (
		head = "import os, threading, time\nfrom snakepit import tool\n@tool\ndef f() -> int: return 1\n" +
			"def stuck(*_): open(os.environ['REACHED'], 'w').close(); time.sleep(600)\n"
		deep = "def down(n): down(n - 1) if n else stuck()\ndown(150)\n"
		// The main thread prints: Python writes a frame in pieces, and another thread's line could land inside one.
		chatty = "def chat():\n    open(os.environ['REACHED'], 'w').close()\n    while True: os.write(1, b'chat\\n' * 50); time.sleep(0.01)\n" +
			"threading.Thread(target=time.sleep, args=[600]).start()\nchat()\n"
		after = "threading.Thread.start = stuck\n" // the SDK starts a thread after the adapter's setup
	)
	for name, c := range map[string]struct{ source, want string }{
		"deep down":                {deep, "line 5 in stuck"},
		"printing beside a thread": {chatty, " in chat"},
		"after the setup":          {after, "line 5 in stuck"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ctx := spec(t, head+c.source), newLate(t)
			s.Command.Env = append(s.Command.Env, "REACHED="+ctx.file)
			_, err := launcher(t).Launch(ctx, s, noTools{})
			exit := errdefs.Of(err).Exit
			if exit == nil {
				t.Fatalf("Launch = %v, without the worker's lines", err)
			}
			_, stack, _ := strings.Cut(strings.Join(exit.Stderr, "\n"), "Stack of the main thread (most recent call first):\n")
			if first, _, _ := strings.Cut(stack, "\n"); !strings.HasSuffix(first, c.want) {
				t.Errorf("Launch = %v, with the lines %q", err, exit.Stderr)
			}
		})
	}
}

// lagging is a context whose timer fires late, as on a busy machine. The worker's own timer is then first.
// Its time begins when the worker has got stuck, however long the worker takes to get there.
type lagging struct {
	*late

	deadline func() time.Time // blocks until the worker is stuck
	wasAsked atomic.Bool
}

func newLagging(t *testing.T) *lagging {
	t.Helper()
	stuck := newLate(t)
	c := &lagging{late: &late{context.Background(), stuck.file, make(chan struct{})}}
	c.deadline = sync.OnceValue(func() time.Time {
		select {
		case <-stuck.Done():
		case <-time.After(time.Minute):
			t.Error("the worker hasn't reached its adapter")
		}
		time.AfterFunc(time.Second, func() { close(c.done) })
		return time.Now().Add(200 * time.Millisecond)
	})
	return c
}

// Deadline answers its first caller at once. That is Launch, which only compares it with start_timeout.
func (c *lagging) Deadline() (time.Time, bool) {
	if !c.wasAsked.Swap(true) {
		return time.Now(), true
	}
	return c.deadline(), true
}

func TestAStartShowsItsStackAlsoIfTheWorkerNoticesTheDeadlineFirst(t *testing.T) {
	t.Parallel()
	s, ctx := spec(t, "import os, time; open(os.environ['REACHED'], 'w').close(); time.sleep(600)\n"), newLagging(t)
	s.Command.Env = append(s.Command.Env, "REACHED="+ctx.file)
	_, err := launcher(t).Launch(ctx, s, noTools{})
	if exit := errdefs.Of(err).Exit; exit == nil || !slices.Contains(exit.Stderr, "Stack of the main thread (most recent call first):") {
		t.Errorf("Launch = %v, with the exit %+v", err, exit)
	}
}

func TestGeventsThreadsAreRefusedByName(t *testing.T) {
	t.Parallel()
	const advice = "thread=False, queue=False, subprocess=False, os=False"
	const source = `
from gevent import monkey
monkey.patch_all(%s)
import asyncio
from snakepit import tool

@tool
async def count_loop_errors() -> int:
    errors = []
    asyncio.get_running_loop().set_exception_handler(lambda _, error: errors.append(error))
    for _ in range(2):
        await asyncio.sleep(0.01)
        await asyncio.to_thread(int)
    return len(errors)
`
	for _, fork := range []bool{false, true} {
		s := spec(t, fmt.Sprintf(source, ""))
		s.Settings.Fork = fork
		if _, err := launcher(t).Launch(t.Context(), s, noTools{}); err == nil || !strings.Contains(err.Error(), "gevent has replaced Python's threads") || !strings.Contains(err.Error(), advice) {
			t.Errorf("forked: %v; Launch = %v", fork, err)
		}
	}
	w, err := launcher(t).Launch(t.Context(), spec(t, fmt.Sprintf(source, advice)), noTools{})
	if err != nil {
		t.Fatalf("with the advice of the refusal: %v", err)
	}
	var n int
	ask(t, w, "count_loop_errors", map[string]any{}, &n)
	if n != 0 {
		t.Errorf("with the advice of the refusal, the event loop has %d errors", n)
	}
	if err := w.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAForkserversImportThatTakesTooLongSaysWhereItWas(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := spec(t, "import ctypes; ctypes.PyDLL(None).sleep(600)\n")
	s.Settings.Fork, s.Timeout = true, 10*time.Second // the import of the SDK takes a part of it
	_, err := launcher(t).Launch(t.Context(), s, noTools{})
	for _, want := range []string{"start_timeout (10s)", "it was importing the adapter", "raise the knob start_timeout"} {
		if errdefs.ReasonOf(err) != errdefs.StartFailed || !strings.Contains(err.Error(), want) {
			t.Errorf("Launch = %v, want start_failed with %q", err, want)
		}
	}
}

func TestAWorkerThatCannotBeForkedHasTheWholeTimeout(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	s := spec(t, `import sqlite3, time
from snakepit import tool
db = sqlite3.connect(__file__ + ".db")
time.sleep(15)
@tool
def hello() -> None: ...
`)
	s.Settings.Fork, s.Timeout = true, 30*time.Second
	w, err := launcher(t).Launch(t.Context(), s, noTools{})
	if err != nil {
		t.Fatal(err)
	}
	if err := w.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}
