//go:build linux

package plugin

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// fakeGPUs puts an nvidia-smi first on PATH that lists so many devices.
func fakeGPUs(t *testing.T, n int) {
	t.Helper()
	dir := t.TempDir()
	var list strings.Builder
	for i := range n {
		fmt.Fprintf(&list, "%d, NVIDIA A100, GPU-%s, 81920, 81000, 550.54\n", i, strings.Repeat(string('a'+rune(i)), 8))
	}
	script := "#!/bin/sh\n[ -z \"$*\" ] || cat <<'END'\n" + list.String() + "END\n"
	if err := os.WriteFile(filepath.Join(dir, "nvidia-smi"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	unset(t, "CUDA_VISIBLE_DEVICES")
}

// devicesOf are the ones that a worker's process was shown.
func devicesOf(w driver.Worker) string {
	return proc.Getenv(w.Description().Process.PID, "CUDA_VISIBLE_DEVICES")
}

func launch(t *testing.T, l *Launcher, h testHost, id driver.WorkerID) driver.Worker {
	t.Helper()
	w, err := l.Launch(t.Context(), h.spec(id), toolless{})
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func TestEachWorkerHasItsOwnGPUsUntilItDies(t *testing.T) {
	fakeGPUs(t, 4)
	h := newTestHost(t, countingCommand(t))
	h.GPUs = 2
	l, _ := h.comeBack(t)
	first, second := launch(t, l, h, "w-1"), launch(t, l, h, "w-2")
	if a, b := devicesOf(first), devicesOf(second); a != "GPU-aaaaaaaa,GPU-bbbbbbbb" || b != "GPU-cccccccc,GPU-dddddddd" {
		t.Fatalf("they have %s and %s", a, b)
	}
	_, err := l.Launch(t.Context(), h.spec("w-3"), toolless{})
	if errdefs.ReasonOf(err) != errdefs.StartFailed || !strings.Contains(err.Error(), "of 4 there are 0 free") ||
		!strings.Contains(err.Error(), "w-1 has cuda:GPU-aaaaaaaa") {
		t.Errorf("a third worker: %v", err)
	}
	first.Kill(nil)
	<-first.Done()
	if got := devicesOf(launch(t, l, h, "w-4")); got != "GPU-aaaaaaaa,GPU-bbbbbbbb" {
		t.Errorf("the next worker has %s", got)
	}
}

func TestWorkersShareAGPUByTheirFractions(t *testing.T) {
	fakeGPUs(t, 2)
	h := newTestHost(t, countingCommand(t))
	l, _ := h.comeBack(t)
	for i, c := range []struct {
		gpus float64
		want string
	}{{0.5, "GPU-aaaaaaaa"}, {0.25, "GPU-aaaaaaaa"}, {0.75, "GPU-bbbbbbbb"}} {
		h.GPUs = c.gpus
		if got := devicesOf(launch(t, l, h, driver.WorkerID(fmt.Sprint("w-", i)))); got != c.want {
			t.Fatalf("worker %d has %s, want %s", i, got, c.want)
		}
	}
	for gpus, want := range map[float64][]driver.WorkerID{0.5: {"w-0", "w-1", "w-2"}, 0.75: {"w-0", "w-2"}, 1: {"w-2"}, 2: nil} {
		h.GPUs = gpus
		_, err := l.Launch(t.Context(), h.spec("w-3"), toolless{})
		shortage, isShort := errors.AsType[adaptercode.ShortageError](err)
		if !isShort || !slices.Equal(shortage.Blockers, want) || !strings.Contains(err.Error(), "w-1 has 0.25 of cuda:GPU-aaaaaaaa") {
			t.Errorf("a worker with %g is blocked by %v, want %v: %v", gpus, shortage.Blockers, want, err)
		}
	}
}

func TestSurvivorKeepsItsFractionOfAGPU(t *testing.T) {
	slow.Test(t)
	fakeGPUs(t, 2)
	h := newTestHost(t, countingCommand(t))
	h.GPUs = 0.5
	p := h.start(t)
	p.ready()
	p.kill()
	l, _ := h.comeBack(t)
	if a, b := devicesOf(launch(t, l, h, "w-2")), devicesOf(launch(t, l, h, "w-3")); a != "GPU-aaaaaaaa" || b != "GPU-bbbbbbbb" {
		t.Errorf("beside the survivor, workers have %s and %s", a, b)
	}
	if err := reattach(t, l, h).Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestFailedStartGivesItsGPUsBack(t *testing.T) {
	fakeGPUs(t, 1)
	h := newTestHost(t, driver.Command{Path: "/bin/false", Adapter: "false"})
	h.GPUs = 1
	l, _ := h.comeBack(t)
	if _, err := l.Launch(t.Context(), h.spec("w-1"), toolless{}); err == nil {
		t.Fatal("/bin/false is a worker")
	}
	h.Command.Path = "/nowhere" // it has no process at all
	if _, err := l.Launch(t.Context(), h.spec("w-2"), toolless{}); err == nil || strings.Contains(err.Error(), "GPU") {
		t.Errorf("%v, want that there's no such program", err)
	}
	h.Command = countingCommand(t)
	if got := devicesOf(launch(t, l, h, "w-3")); got != "GPU-aaaaaaaa" {
		t.Errorf("after two failed starts a worker has %q", got)
	}
}

func TestSurvivorKeepsItsGPUs(t *testing.T) {
	slow.Test(t)
	fakeGPUs(t, 2)
	h := newTestHost(t, countingCommand(t))
	h.GPUs = 1
	p := h.start(t)
	p.ready()
	p.kill()
	l, _ := h.comeBack(t)
	other := launch(t, l, h, "w-2")
	if got := devicesOf(other); got != "GPU-bbbbbbbb" {
		t.Errorf("beside the survivor, a worker has %s", got)
	}
	w := reattach(t, l, h)
	if !slices.Equal(w.Devices(), []string{"cuda:GPU-aaaaaaaa"}) {
		t.Error("the survivor doesn't tell which device it has")
	}
	if err := w.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := devicesOf(launch(t, l, h, "w-3")); got != "GPU-aaaaaaaa" {
		t.Errorf("after the survivor's end a worker has %s", got)
	}
}

func TestWorkerSeesItsDevicesWhateverTheHostWasShown(t *testing.T) {
	env := replaceVariables([]string{"CUDA_VISIBLE_DEVICES=7", "A=1", "CUDA_VISIBLE_DEVICES=8", "HIP_VISIBLE_DEVICES=9"}, gpuEnviron([]string{"cuda:GPU-1", "cuda:GPU-2"}))
	if want := []string{"A=1", "HIP_VISIBLE_DEVICES=9", "CUDA_DEVICE_ORDER=PCI_BUS_ID", "CUDA_VISIBLE_DEVICES=GPU-1,GPU-2"}; !slices.Equal(env, want) {
		t.Errorf("%q", env)
	}
	env = replaceVariables([]string{"HIP_VISIBLE_DEVICES=9"}, gpuEnviron([]string{"rocm:2", "rocm:5"}))
	if want := []string{"ROCR_VISIBLE_DEVICES=2,5", "HIP_VISIBLE_DEVICES=0,1"}; !slices.Equal(env, want) {
		t.Errorf("%q", env)
	}
	if env := gpuEnviron(nil); env != nil {
		t.Errorf("without devices of its own: %q", env)
	}
}
