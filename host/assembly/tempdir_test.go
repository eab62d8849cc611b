//go:build unix

package assembly_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const scratchAdapter = `
import os, signal, time
from snakepit import Context, current, tool

def fill():
    (current().tempdir / "scratch.txt").write_text("data")
    return str(current().tempdir)

@tool
def idle() -> None:
    pass

@tool
def plain() -> str:
    return fill()

@tool
async def in_loop() -> str:
    return fill()

@tool(batch=2, wait=0)
async def batch(n: list[int] = 0) -> list[str]:
    return [fill() for _ in n]

@tool
def chunks(ctx: Context):
    yield fill()
    yield (ctx.tempdir / "scratch.txt").read_text()

@tool
def forks(ctx: Context) -> str:
    folder = fill()
    child = os.fork()
    if child == 0:
        (ctx.tempdir / "child.txt").touch()
        return ""
    os.waitpid(child, 0)
    assert sorted(os.listdir(folder)) == ["child.txt", "scratch.txt"]
    return folder

@tool
def fail():
    fill()
    raise ValueError

@tool
def hold(ctx: Context):
    ctx.progress(0, 0, fill())
    time.sleep(600)

@tool
def die():
    fill()
    os.kill(os.getpid(), signal.SIGKILL)
`

func TestTempdirEndsWithItsCallAndWithItsWorker(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, set := range []string{"start=exec", "start=fork", "slots=3"} {
		t.Run(set, func(t *testing.T) {
			t.Parallel()
			tmp := t.TempDir()
			sp := start(t, configOf(t, scratchAdapter, set, "env.TMPDIR="+tmp, "queue_timeout=2m"))
			resultOf[any](t, sp, "idle", nil)
			assertEmpty(t, tmp)
			checkTempdirOfEndedCalls(t, sp, tmp)
			checkTempdirOfCancelledCall(t, sp, tmp)
			if err := sp.Call(t.Context(), "die", nil, nil); errdefs.ReasonOf(err) != errdefs.WorkerCrashed {
				t.Fatal(err)
			}
			awaitFact(t, "the killed worker's scratch folders are gone", func() bool {
				left, err := os.ReadDir(tmp)
				return err == nil && len(left) == 0
			})
			resultOf[string](t, sp, "plain", nil)
			if err := sp.Close(); err != nil {
				t.Fatal(err)
			}
			assertEmpty(t, tmp)
		})
	}
}

// tempdirsIn lists the scratch folders of the calls of all workers.
func tempdirsIn(tmp string) []string {
	found, _ := filepath.Glob(filepath.Join(tmp, "*", "*")) // the pattern is well formed
	return found
}

func checkTempdirOfEndedCalls(t *testing.T, sp snakepit.Caller, tmp string) {
	t.Helper()
	for _, tool := range []string{"plain", "in_loop", "batch", "forks"} {
		if folder := resultOf[string](t, sp, tool, nil); !strings.HasPrefix(folder, tmp) || !isGone(folder) {
			t.Errorf("%s: %s is to be in %s, and gone", tool, folder, tmp)
		}
	}
	if got := resultOf[[]string](t, sp, "chunks", nil); len(got) != 2 || got[1] != "data" {
		t.Errorf("the chunks are %q", got)
	}
	if err := sp.Call(t.Context(), "fail", nil, nil); errdefs.ReasonOf(err) != errdefs.PythonException {
		t.Error(err)
	}
	if left := tempdirsIn(tmp); len(left) > 0 {
		t.Errorf("calls have left %q", left)
	}
}

func checkTempdirOfCancelledCall(t *testing.T, sp snakepit.Caller, tmp string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	err := sp.Call(ctx, "hold", nil, nil, snakepit.OnProgress(func(snakepit.Progress) { cancel() }))
	if errdefs.ReasonOf(err) != errdefs.Cancelled {
		t.Error(err)
	}
	awaitFact(t, "the cancelled call's folder is gone", func() bool { return len(tempdirsIn(tmp)) == 0 })
}
