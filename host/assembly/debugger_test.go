//go:build unix

package assembly_test

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const debugged = `import contextlib, os, socket, stat, sys
from snakepit import tool

@tool
def double(x: int) -> int:
    y = 2 * x
    return y

@tool
async def triple(x: int) -> int:
    y = 3 * x
    return y

@tool
def stop(x: int) -> int:
    y = 4 * x
    breakpoint()
    return y

@tool
def has_debugpy() -> bool:
    return "debugpy" in sys.modules

@tool
def listens(port: int) -> bool:
    """Tells whether this worker has the socket that listens on a port."""
    for fd in range(3, 256):
        with contextlib.suppress(OSError):
            if stat.S_ISSOCK(os.fstat(fd).st_mode):
                with socket.socket(fileno=os.dup(fd)) as s:
                    if s.getsockname() == ("127.0.0.1", port):
                        return True
    return False
`

// takePort listens on a free port until release is called.
func takePort(t *testing.T) (port string, release func()) {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	release = func() { _ = l.Close() }
	t.Cleanup(release)
	_, port, _ = net.SplitHostPort(l.Addr().String())
	return port, release
}

func debugConfig(t *testing.T, set ...string) assembly.Config {
	t.Helper()
	cfg := config(t, set...)
	port, release := takePort(t)
	release()
	cfg.Adapter, cfg.Workers, cfg.Debugger = write(t, debugged), 1, port
	return cfg
}

// stepThrough calls a tool with x=5, and has the editor look at y in it and go on. attached is called once the call is under way.
func stepThrough(t *testing.T, sp *assembly.Host, tool string, want int, attached func() *editor, options ...snakepit.CallOption) {
	t.Helper()
	var calling sync.WaitGroup
	calling.Go(func() {
		if got, err := snakepit.Call[int](t.Context(), sp, tool, object{"x": 5}, options...); got != want || err != nil {
			t.Errorf("%s: %d, %v", tool, got, err)
		}
	})
	t.Cleanup(calling.Wait)
	e := attached()
	thread, top := e.stopped()
	y := e.ask("evaluate", object{"expression": "y", "frameId": top.ID}).Body.Result
	if top.Name != tool || y != strconv.Itoa(want) {
		t.Errorf("stopped at %+v, where y is %s", top, y)
	}
	e.ask("continue", object{"threadId": thread})
	calling.Wait()
}

func TestEditorAttachesFirstAndItsBreakpointsStopTools(t *testing.T) {
	t.Parallel()
	cfg := debugConfig(t)
	sp := start(t, cfg)
	if has, err := snakepit.Call[bool](t.Context(), sp, "has_debugpy", nil); has || err != nil {
		t.Errorf("debugpy runs without an editor: %v, %v", has, err)
	}
	e := attach(t, cfg.Debugger, cfg.Adapter, 7, 12)
	for tool, want := range map[string]int{"double": 10, "triple": 15, "stop": 20} {
		stepThrough(t, sp, tool, want, func() *editor { return e })
	}
	e.ask("disconnect", object{})

	if err := sp.Reload(t.Context(), "", nil); err != nil {
		t.Fatal(err)
	}
	await(t, "the new worker listens", func() bool { return listens(t, sp, cfg.Debugger, "any") })
	e = attach(t, cfg.Debugger, cfg.Adapter, 7)
	stepThrough(t, sp, "double", 10, func() *editor { return e })
}

// listens reports whether the worker of a session listens on a port.
func listens(t *testing.T, sp *assembly.Host, port, session string) bool {
	t.Helper()
	number, _ := strconv.Atoi(port)
	does, err := snakepit.Call[bool](t.Context(), sp, "listens", object{"port": number}, snakepit.Session(session))
	if err != nil {
		t.Fatal(err)
	}
	return does
}

func TestWorkerAtABreakpointGetsThePortFromAnother(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cfg := debugConfig(t, "affinity=strict_queue")
	cfg.Workers = 2
	sp := start(t, cfg)
	listening, other := "a", "b"
	await(t, "a worker listens", func() bool {
		listening, other = other, listening
		return listens(t, sp, cfg.Debugger, listening)
	})
	stepThrough(t, sp, "stop", 20, func() *editor {
		await(t, "that worker yields", func() bool { return !listens(t, sp, cfg.Debugger, listening) })
		return attach(t, cfg.Debugger, cfg.Adapter)
	}, snakepit.Session(other))
}

func TestWaitingBreakpointStopsAlthoughTheEditorHidesTheSDK(t *testing.T) {
	t.Parallel()
	sdk, err := filepath.Abs("../../python/src")
	if err != nil {
		t.Fatal(err)
	}
	cfg := debugConfig(t, "env.LIBRARY_ROOTS="+sdk) // debugpy then takes the SDK for installed
	sp := start(t, cfg)
	stepThrough(t, sp, "stop", 20, func() *editor {
		await(t, "the call runs", func() bool { return sp.Status().Pools[0].Busy == 1 })
		return attach(t, cfg.Debugger, cfg.Adapter)
	})
}

func TestTakenPortFailsNoStart(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cfg := debugConfig(t)
	port, release := takePort(t)
	cfg.Debugger = port
	sp := start(t, cfg)
	release()
	e := attach(t, port, cfg.Adapter, 7)
	stepThrough(t, sp, "double", 10, func() *editor { return e })
}

func TestAdapterMayListenAtTheDebuggersPortItself(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	cfg := debugConfig(t)
	cfg.Adapter = write(t, debugged+"import debugpy\ndebugpy.listen("+cfg.Debugger+")\n")
	sp := start(t, cfg)
	e := attach(t, cfg.Debugger, cfg.Adapter, 7)
	stepThrough(t, sp, "double", 10, func() *editor { return e })
}

func TestMissingDebugpyFailsOnlyABreakpoint(t *testing.T) {
	t.Parallel()
	site := t.TempDir()
	if err := os.WriteFile(filepath.Join(site, "sitecustomize.py"), []byte("import sys; sys.modules['debugpy'] = None"), 0o600); err != nil {
		t.Fatal(err)
	}
	sp := start(t, debugConfig(t, "env=PYTHONPATH="+site))
	if err := sp.Call(t.Context(), "stop", object{"x": 1}, nil); err == nil || !strings.Contains(errdefs.Of(err).Hint, "install debugpy") {
		t.Errorf("got %v", err)
	}
}

func TestBreakpointWithoutADebuggerSaysWhatToDo(t *testing.T) {
	t.Parallel()
	cfg := debugConfig(t)
	cfg.Debugger = ""
	if err := start(t, cfg).Call(t.Context(), "stop", object{"x": 1}, nil); err == nil || !strings.Contains(err.Error(), "Config.Debugger") {
		t.Errorf("got %v", err)
	}
}

func TestDebuggerLiftsOnlyTheDefaultDeadlines(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for set, want := range map[string][2]time.Duration{
		"pool_size=1":                       {day, day},
		"queue_timeout=1m":                  {day, day},
		"call_timeout=3s":                   {3 * time.Second, day},
		"stream_timeout=3s":                 {day, 3 * time.Second},
		"timeout_profile=production_strict": {time.Minute, 5 * time.Minute},
	} {
		found, err := assembly.Examine(debugConfig(t, set))
		if err != nil {
			t.Fatal(err)
		}
		if got := [2]time.Duration{found.Config.CallTimeout, found.Config.StreamTimeout}; got != want {
			t.Errorf("%s: %v, want %v", set, got, want)
		}
	}
}
