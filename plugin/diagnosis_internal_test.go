//go:build linux

package plugin

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// hanging has a tool for each way to hang. Each hangs in a function named here.
const hanging = `
import asyncio, ctypes, threading, time
from snakepit import tool

def here(how):
    if how == "sleep":
        print("going to", how, flush=True); time.sleep(600)
    if how == "loop":
        print("going to", how, flush=True)
        while True:
            pass
    if how == "deadlock":
        lock = threading.Lock()
        with lock:
            print("going to", how, flush=True); lock.acquire()
    print("going to", how, flush=True); ctypes.PyDLL(None).sleep(600)

@tool
def sleep() -> None:
    here("sleep")

@tool
def loop() -> None:
    here("loop")

@tool
def deadlock() -> None:
    here("deadlock")

@tool
def gil() -> None:
    here("gil")

@tool
async def awaits() -> None:
    async def here():
        print("going to awaits", flush=True); await asyncio.sleep(600)

    await here()
`

func TestDeadlineNamesTheFrameInWhichItsToolHangs(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, slots := range []int{1, 2} {
		t.Run(fmt.Sprint(slots, " slots"), func(t *testing.T) {
			t.Parallel()
			h := newTestHost(t, commandOf(t, hanging))
			l, lines := h.comeBack(t)
			for _, tool := range []string{"sleep", "loop", "deadlock", "gil", "awaits"} {
				spec := h.spec(driver.WorkerID("default-" + tool))
				spec.Settings.Fork, spec.Settings.Slots = true, slots
				launched, err := l.Launch(t.Context(), spec, toolless{})
				w, ok := launched.(*worker)
				if !ok {
					t.Fatalf("%T, %v", launched, err)
				}
				w.stackWait = patience
				run, err := w.Start(t.Context(), driver.Invocation{ID: "c", Tool: tool, Payload: []byte("\x80")})
				if err != nil {
					t.Fatal(err)
				}
				lines.await(t, "going to "+tool)
				overdue, cancel := context.WithDeadline(t.Context(), time.Now())
				_, err = run.Recv(overdue)
				cancel()
				if e := errdefs.Of(err); e.Reason != errdefs.Deadline || !hangsIn(e.Diagnosis, tool, "here") {
					t.Errorf("%s: %+v", tool, err)
				}
				w.Kill(err)
				<-w.Done()
			}
		})
	}
}

// silent has tools that keep their worker from answering. starve leaves its threads no CPU beside a child.
const silent = `
import contextlib, ctypes, os, subprocess, sys
from snakepit import Context, tool

SPIN = """
import time
def spin(seconds):
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        pass
spin(0.3); print("going to starve", flush=True); spin(60)
"""

@tool
def gil() -> None:
    print("going to gil", flush=True); ctypes.PyDLL(None).sleep(600)

@tool
def remember(ctx: Context) -> None:
    with contextlib.suppress(Exception):  # this host has no memory to give
        ctx.session.memory["asked"] = True
    print("going to remember", flush=True); ctypes.PyDLL(None).sleep(600)

@tool
def starve() -> None:
    threads = [int(name) for name in os.listdir("/proc/self/task")]
    for thread in threads:
        os.sched_setaffinity(thread, {min(os.sched_getaffinity(0))})
    subprocess.Popen([sys.executable, "-c", SPIN])
    for thread in threads:
        os.sched_setscheduler(thread, os.SCHED_IDLE, os.sched_param(0))
    sum(range(1 << 40))
`

func TestDeadlineSendsNoSignalToAWorkerThatHasMemoryOrNoCPU(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	h := newTestHost(t, commandOf(t, silent))
	l, lines := h.comeBack(t)
	for _, tool := range []string{"gil", "remember", "starve"} {
		launched, err := l.Launch(t.Context(), h.spec(driver.WorkerID("default-"+tool)), toolless{})
		w, ok := launched.(*worker)
		if !ok {
			t.Fatalf("%T, %v", launched, err)
		}
		start := func(tool string, session driver.SessionID, stream bool) driver.Running {
			run, err := w.Start(t.Context(), driver.Invocation{ID: tool, Tool: tool, Session: session, Payload: []byte("\x80"), Stream: stream})
			if err != nil {
				t.Fatal(err)
			}
			return run
		}
		if tool == "gil" {
			<-start("snakepit.memory.list", "", true).Done()
		}
		file := filepath.Join(w.dir, stackFile) // The host makes it anew for each signal.
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
		run := start(tool, "s", false)
		lines.await(t, "going to "+tool)
		overdue, cancel := context.WithDeadline(t.Context(), time.Now())
		_, err = run.Recv(overdue)
		cancel()
		if _, missing := os.Stat(file); errdefs.ReasonOf(err) != errdefs.Deadline || missing == nil {
			t.Errorf("%s: %v; the signal was sent: %t", tool, err, missing == nil)
		}
		w.Kill(err)
		<-w.Done()
	}
}

// hangsIn reports whether a diagnosis has the stack from a tool down to a function.
func hangsIn(d *errdefs.Diagnosis, tool, function string) bool {
	return d != nil && len(d.Stack) > 1 && d.Stack[0].Function == tool && d.Stack[1].Function == function
}
