//go:build integration && linux

package promises_test

import (
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/census"
)

// family is a worker with a child and a grandchild, which have left its Unix session and ignore SIGTERM.
type family struct{ worker, child, grandchild *census.Held }

func breed(t *testing.T, h *host) family {
	t.Helper()
	pids := call[[3]int](t, h, "breed", nil)
	f := family{watch(t, pids[0]), watch(t, pids[1]), watch(t, pids[2])}
	t.Cleanup(func() {
		f.worker.Close()
		f.child.Close()
		f.grandchild.Close()
	})
	return f
}

func (f family) awaitEnd(t *testing.T) {
	t.Helper()
	awaitEnd(t, "the worker", f.worker)
	awaitEnd(t, "the worker's child", f.child)
	awaitEnd(t, "the worker's grandchild", f.grandchild)
}

func TestWorkerEndsTogetherWithEveryProcessThatItStarted(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t)
	f := breed(t, h)
	f.worker.Signal(syscall.SIGKILL)
	f.awaitEnd(t)

	f = breed(t, h) // Another worker has taken its place.
	h.snakepit(t, "stop")
	f.awaitEnd(t)
}

func TestHostThatIsKilledLeavesNoOrphans(t *testing.T) {
	t.Parallel()
	h := newMachine(t).serve(t, "orphan_grace=500ms")
	f := breed(t, h)
	// A worker that is stopped can't end by itself.
	f.worker.Signal(syscall.SIGSTOP)
	h.end(t, syscall.SIGKILL)
	f.awaitEnd(t)
	h.wantNoProcess(t)
}
