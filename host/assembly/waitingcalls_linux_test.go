package assembly_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// nativeAdapter notes each run. The job "hold" stays in C code, with the interpreter's lock, until
// its worker is killed. The job "second" stays there for a second.
const nativeAdapter = `
import ctypes, os
from snakepit import tool

def work(jobs):
    os.chdir(os.environ["NOTES"])
    with open("ran", "a") as ran:
        print(*jobs, file=ran)
    if "hold" in jobs:
        ctypes.PyDLL(None).system(b"touch held; sleep 600")
    if "second" in jobs:
        ctypes.PyDLL(None).system(b"touch held; sleep 1")
    return jobs

@tool
def plain(job: str):
    return work([job])[0]
`

const nativeBatches = nativeAdapter + `
@tool(batch=4, wait=0)
def batch(job: list[str]):
    return work(job)

@tool(batch=2, wait=9)
def pair(job: list[str]):
    return work(job)

@tool(batch=2, wait=9, cancel="kill")
def killable(job: list[str]):
    return work(job)

@tool(batch=2, wait=0, timeout=0.4)
def limited(job: list[str]):
    return job
`

// nativePool is a pool of one worker with such an adapter.
type nativePool struct {
	*assembly.Host

	t     *testing.T
	notes string
}

func startNative(t *testing.T, source string, set ...string) nativePool {
	t.Helper()
	notes := t.TempDir()
	set = append(set, "env.NOTES="+notes, "queue_timeout=2m", "cancel_grace=100ms", "neighbour_grace=0s")
	return nativePool{start(t, configOf(t, source, set...)), t, notes}
}

// send returns once the call is at the worker. The channel gets the call's error.
func (p nativePool) send(ctx context.Context, tool, job string, options ...snakepit.CallOption) <-chan error {
	before := p.Status().Pools[0].Calls
	ended := make(chan error, 1)
	go func() { ended <- p.Call(ctx, tool, map[string]string{"job": job}, nil, options...) }()
	awaitFact(p.t, job+" is at the worker", func() bool { return p.Status().Pools[0].Calls > before })
	return ended
}

func (p nativePool) awaitHeld() {
	awaitFact(p.t, "the tool is in C code", func() bool { return !isGone(filepath.Join(p.notes, "held")) })
}

func (p nativePool) wantResults(calls ...<-chan error) {
	p.t.Helper()
	for i, ended := range calls {
		if err := <-ended; err != nil {
			p.t.Errorf("call %d: %v", i, err)
		}
	}
}

func (p nativePool) wantRuns(want ...string) {
	p.t.Helper()
	text, err := os.ReadFile(filepath.Join(p.notes, "ran"))
	if got := slices.Sorted(strings.FieldsSeq(string(text))); !slices.Equal(got, want) {
		p.t.Errorf("the jobs %q ran, want %q; %v", got, want, err)
	}
}

func TestCallsThatWaitedInAnEvictedWorkerRunOnceOnTheNext(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, c := range []struct{ source, tool, set string }{
		{nativeBatches, "batch", "start=fork"},
		{nativeBatches, "batch", "slots=2"},
		{nativeAdapter, "plain", "prefetch=4"},
	} {
		t.Run(c.set, func(t *testing.T) {
			t.Parallel()
			p := startNative(t, c.source, c.set, "retry_max_attempts=1", "breaker_threshold=1")
			ctx, giveUp := context.WithCancel(t.Context())
			first := p.send(ctx, c.tool, "hold")
			p.awaitHeld()
			same := p.send(t.Context(), c.tool, "a")
			other := make(chan error, 1)
			go func() {
				other <- p.Call(t.Context(), "plain", map[string]string{"job": "b"}, nil, snakepit.Session("ann"))
			}()
			// Behind a batch that has the only slot, the call is parked in the pool.
			awaitFact(t, "b has its worker", func() bool {
				pool := p.Status().Pools[0]
				return pool.Busy+pool.Queued == 3
			})
			giveUp()
			<-first
			p.wantResults(same, other)
			p.wantRuns("a", "b", "hold")
		})
	}
}

func TestCallThatGoesBackToTheQueueKeepsItsTurnInItsSession(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := startNative(t, nativeBatches)
	ctx, giveUp := context.WithCancel(t.Context())
	first := p.send(ctx, "batch", "hold")
	p.awaitHeld()
	earlier, later := p.send(t.Context(), "batch", "a", snakepit.Session("ann")), make(chan error, 1)
	go func() {
		later <- p.Call(t.Context(), "plain", map[string]string{"job": "b"}, nil, snakepit.Session("ann"))
	}()
	awaitFact(t, "the later call waits for its turn", func() bool { return p.Status().Pools[0].Queued == 1 })
	giveUp()
	<-first
	p.wantResults(earlier, later)
	if ran, err := os.ReadFile(filepath.Join(p.notes, "ran")); string(ran) != "hold\na\nb\n" {
		t.Errorf("the jobs ran as %q; %v", ran, err)
	}
}

func TestDeathOfAWorkerFailsItsBatchAndNoCallBehindIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := startNative(t, nativeBatches)
	begun := []<-chan error{p.send(t.Context(), "pair", "hold"), p.send(t.Context(), "pair", "a")}
	p.awaitHeld()
	behind := p.send(t.Context(), "batch", "b")
	if err := p.KillWorker(t.Context(), p.Workers("")[0].ID); err != nil {
		t.Fatal(err)
	}
	for _, ended := range begun {
		if err := <-ended; err == nil || !errdefs.MayHaveRun(err) {
			t.Errorf("a call of the running batch: %v", err)
		}
	}
	p.wantResults(behind)
	p.wantRuns("a", "b", "hold")
}

func TestBatchOutlivesACancelAndTheTimeoutOfACallBehindIt(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, tool := range []string{"pair", "killable"} {
		t.Run(tool, func(t *testing.T) {
			t.Parallel()
			p := startNative(t, nativeBatches)
			ctx, giveUp := context.WithCancel(t.Context())
			first, second := p.send(ctx, tool, "a"), p.send(t.Context(), tool, "second")
			p.awaitHeld()
			behind := p.send(t.Context(), "limited", "b")
			giveUp()
			<-first
			p.wantResults(second, behind)
			p.wantRuns("a", "second")
		})
	}
}
