//go:build integration && linux

package promises_test

import (
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/integration/census"
)

// family is a worker with a child and a grandchild, which have left its Unix session and ignore SIGTERM.
type family struct {
	pid                       int // the worker's
	worker, child, grandchild *census.Held
}

func breed(t *testing.T, h *host) family {
	t.Helper()
	pids := call[[3]int](t, h, "breed", nil)
	f := family{pids[0], watch(t, pids[0]), watch(t, pids[1]), watch(t, pids[2])}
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

// withAndWithoutCgroups runs a test in both ways in which a worker's processes are found. A user who may make no cgroups gets the second twice.
func withAndWithoutCgroups(t *testing.T, test func(t *testing.T, h *host)) {
	t.Helper()
	for _, knob := range []string{"cgroups=auto", "cgroups=off"} {
		t.Run(knob, func(t *testing.T) {
			t.Parallel()
			test(t, newMachine(t).serve(t, knob, "orphan_grace=500ms"))
		})
	}
}

func TestWorkerEndsTogetherWithEveryProcessThatItStarted(t *testing.T) {
	t.Parallel()
	withAndWithoutCgroups(t, func(t *testing.T, h *host) {
		t.Helper()
		f := breed(t, h)
		h.killWorker(t, f.pid)
		f.awaitEnd(t)

		f = breed(t, h)
		h.snakepit(t, "stop")
		f.awaitEnd(t)
	})
}

func TestHostThatIsKilledLeavesNoOrphans(t *testing.T) {
	t.Parallel()
	withAndWithoutCgroups(t, func(t *testing.T, h *host) {
		t.Helper()
		f := breed(t, h)
		f.worker.Signal(syscall.SIGSTOP) // Now it can't end by itself.
		h.kill(t)
		f.awaitEnd(t)
		h.wantNoProcess(t)
	})
}
