package assembly_test

import (
	"bytes"
	"context"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const bufferTools = `
import os, signal, time, tracemalloc
from snakepit import Adapter, tool

class Tools(Adapter):
    def setup(self):
        self.log = os.open(__file__ + ".log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    @tool
    def echo(self, value):
        return value

    @tool
    def look(self, value) -> str:
        self.kept = value
        return f"{type(value).__name__} {memoryview(value).readonly} {value[1]}"

    @tool(in_place=True)
    def look_in_place(self, value) -> str:
        import numpy
        at = numpy.asarray(value).ctypes.data
        for line in open("/proc/self/maps"):
            start, end = (int(n, 16) for n in line.split()[0].split("-"))
            if start <= at < end:
                return f"{'snakepit-arena' in line} {value.flags.writeable} {value[1]}"

    @tool(in_place=True)
    def echo_in_place(self, value: memoryview) -> memoryview:
        return value

    @tool
    def peak_of_echo(self, value) -> object:
        if value is None:
            return tracemalloc.get_traced_memory()[1]
        time.sleep(0.05)  # it leaves the fast path
        tracemalloc.start()
        return value

    @tool
    def look_again(self) -> str:
        return self.look(self.kept)

    @tool
    def size(self, value: bytes) -> int:
        return len(value)

    @tool
    def note(self, value: int) -> int:
        os.write(self.log, b"%d " % value)
        if value % 4000 == 0:
            os.kill(os.getpid(), signal.SIGKILL)
        if value % 2000 == 0:
            time.sleep(0.1)
        return value
`

func bufferConfig(t *testing.T, workers int, set ...string) assembly.Config {
	t.Helper()
	cfg := config(t, append(set, "queue_timeout=5m", "call_timeout=5m", "start=fork")...)
	cfg.Adapter, cfg.Workers = write(t, bufferTools), workers
	return cfg
}

func withValue[Out any](ctx context.Context, sp snakepit.Caller, tool string, value any) (Out, error) {
	return snakepit.Call[Out](ctx, sp, tool, map[string]any{"value": value})
}

// heldShared counts this process's mappings of arenas, and its memfds and pipes.
func heldShared() int {
	maps, _ := os.ReadFile("/proc/self/maps")
	n := bytes.Count(maps, []byte("memfd:snakepit-arena"))
	fds, _ := filepath.Glob("/proc/self/fd/*")
	for _, fd := range fds {
		if target, _ := os.Readlink(fd); strings.HasPrefix(target, "/memfd:") || strings.HasPrefix(target, "pipe:") {
			n++
		}
	}
	return n
}

func wantNothingHeldAfterwards(t *testing.T) {
	t.Helper()
	before := heldShared()
	t.Cleanup(func() {
		if after := heldShared(); after > before {
			t.Errorf("%d arenas, memfds and pipes, and %d before", after, before)
		}
	})
}

func TestArgumentsAreTheToolsOwnAndPutBuffersAreReadInPlace(t *testing.T) {
	wantNothingHeldAfterwards(t)
	ctx, sp := t.Context(), start(t, bufferConfig(t, 1))
	array, _ := values.ArrayOf(append([]float64{1, 2}, make([]float64, 100_000)...))
	placed, release, err := sp.Put(array)
	data, _, dataErr := sp.Put([]byte{5, 6}) // the host's end releases it
	if err != nil || dataErr != nil {
		t.Fatal(err, dataErr)
	}
	for _, c := range []struct {
		value any
		want  string
	}{{array, "ndarray False 2.0"}, {data, "memoryview True 6"}, {placed, "ndarray True 2.0"}} {
		if got, err := withValue[string](ctx, sp, "look", c.value); got != c.want {
			t.Errorf("%q, %v; want %q", got, err, c.want)
		}
		_, _ = withValue[[]byte](ctx, sp, "echo", make([]byte, 1<<20)) // over the same part of the arena
		if got, err := snakepit.Call[string](ctx, sp, "look_again", nil); got != c.want {
			t.Errorf("later it's %q, %v; want %q", got, err, c.want)
		}
	}
	if n, err := withValue[int](ctx, sp, "size", data); n != 2 {
		t.Errorf("as bytes: %d, %v", n, err)
	}
	release()
	release()
	if _, err := withValue[string](ctx, sp, "look", placed); errdefs.ReasonOf(err) != errdefs.InvalidArguments || !strings.Contains(err.Error(), "released") {
		t.Errorf("after the release: %v", err)
	}
	if got, err := snakepit.Call[string](ctx, sp, "look_again", nil); got != "ndarray True 2.0" {
		t.Errorf("what the tool has kept: %q, %v", got, err)
	}
	if _, _, err := sp.Put("text"); errdefs.ReasonOf(err) != errdefs.InvalidArguments {
		t.Errorf("Put of a string: %v", err)
	}
}

func TestToolReadsItsArgumentsInTheArenaIfItAsksTo(t *testing.T) {
	slow.Test(t)
	wantNothingHeldAfterwards(t)
	array, _ := values.ArrayOf(append([]float64{1, 2}, make([]float64, 100_000)...))
	for knob, want := range map[string]string{"slots=1": "True False 2.0", "slots=2": "True False 2.0", "lane=grpc": "False False 2.0"} {
		sp := start(t, bufferConfig(t, 1, knob))
		if got, err := withValue[string](t.Context(), sp, "look_in_place", array); got != want {
			t.Errorf("%s: %q, %v; want %q", knob, got, err, want)
		}
		inParallel(4, 40, func(i int) {
			sent := bytes.Repeat([]byte{byte(i)}, 100_000+i)
			if got, err := withValue[[]byte](t.Context(), sp, "echo_in_place", sent); !bytes.Equal(got, sent) {
				t.Errorf("%s: %d bytes came back as %d others: %v", knob, len(sent), len(got), err)
			}
		})
	}
}

func TestLargeResultOfASlowToolIsCopiedOnlyIntoTheArena(t *testing.T) {
	slow.Test(t)
	array, _ := values.ArrayOf(make([]float64, 1<<20))
	for _, knob := range []string{"slots=1", "slots=2"} {
		sp := start(t, bufferConfig(t, 1, knob))
		if got, err := withValue[values.Array](t.Context(), sp, "peak_of_echo", array); len(got.Data) != 8<<20 {
			t.Fatalf("%s: %d bytes, %v", knob, len(got.Data), err)
		}
		if peak, err := withValue[int](t.Context(), sp, "peak_of_echo", nil); err != nil || peak > 4<<20 {
			t.Errorf("%s: the worker took %d bytes for it, %v", knob, peak, err)
		}
	}
}

func TestResultInPlaceIsValidUntilItsRelease(t *testing.T) {
	wantNothingHeldAfterwards(t)
	sp := start(t, bufferConfig(t, 1, "shared_memory=1MiB"))
	var loan snakepit.Loan
	defer loan.Release()
	echo := func(b byte) []byte {
		got, err := snakepit.Call[[]byte](t.Context(), sp, "echo", map[string]any{"value": bytes.Repeat([]byte{b}, 400_000)}, snakepit.InPlace(&loan))
		if err != nil {
			t.Fatal(err)
		}
		return got
	}
	released := echo(9)
	loan.Release()
	held := [][]byte{echo(0), echo(1), echo(2)} // the third finds no room
	if &held[0][0] != &released[0] {
		t.Error("released memory isn't used again, or results are copies")
	}
	if err := sp.Close(); err != nil {
		t.Fatal(err)
	}
	for i, got := range held {
		if n := bytes.Count(got, []byte{byte(i)}); n != 400_000 {
			t.Errorf("result %d has %d of its bytes", i, n)
		}
	}
}

// inParallel calls f with the numbers from 1 to n.
func inParallel(callers, n int, f func(i int)) {
	var next atomic.Int64
	var all sync.WaitGroup
	for range callers {
		all.Go(func() {
			for i := int(next.Add(1)); i <= n; i = int(next.Add(1)) {
				f(i)
			}
		})
	}
	all.Wait()
}

func TestShortCallsRunOnceAmongSlowAndDeadlyOnes(t *testing.T) {
	slow.Test(t)
	const calls = 9000
	cfg := bufferConfig(t, 2, "crash_barrier=false")
	sp := start(t, cfg)
	errs := make([]error, calls+1)
	inParallel(64, calls, func(i int) {
		var got int
		if got, errs[i] = withValue[int](t.Context(), sp, "note", i); errs[i] == nil && got != i {
			t.Errorf("call %d has the result of %d", i, got)
		}
	})
	log, _ := os.ReadFile(cfg.Adapter + ".log")
	runs := map[string]int{}
	for word := range strings.FieldsSeq(string(log)) {
		runs[word]++
	}
	failed := 0
	for i := 1; i <= calls; i++ {
		if n := runs[strconv.Itoa(i)]; n != 1 {
			t.Errorf("call %d has run %d times: %v", i, n, errs[i])
		}
		if errs[i] != nil {
			failed++
		}
	}
	if failed != calls/4000 {
		t.Errorf("%d calls have failed, want those alone that killed their worker", failed)
	}
}

// With SNAKEPIT_TEST_CALLS there are so many calls, of up to 256 MiB.
func TestPayloadsOfAnySizeArriveWholeWhileWorkersAreKilled(t *testing.T) {
	slow.Test(t)
	calls, largest := 240, 4<<20
	if n, err := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_CALLS")); err == nil {
		calls, largest = n, 256<<20-100
	}
	noise := make([]byte, largest+calls)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	knobs := []string{"shared_memory=1MiB", "shared_memory=64MiB", "shared_memory=512MiB", "lane=grpc"}
	for _, knob := range knobs {
		t.Run(knob, func(t *testing.T) {
			wantNothingHeldAfterwards(t)
			sp := start(t, bufferConfig(t, 2, knob, "crash_barrier=false", "breaker_threshold=100"))
			each := calls / len(knobs)
			inParallel(3, each, func(i int) {
				dice := rand.New(rand.NewPCG(1, uint64(i)))
				size := int(math.Pow(float64(largest), dice.Float64())) - 1
				if i == 1 {
					size = largest
				}
				if i%(each/max(3, each/100)) == 7 {
					killOne(sp, dice)
				}
				wantEchoed(t, sp, noise[i:i+size])
			})
			var heap runtime.MemStats
			runtime.GC()
			runtime.ReadMemStats(&heap)
			t.Logf("%d MiB of heap beside the test's data, %d workers replaced", (int(heap.HeapAlloc)-len(noise))>>20, sp.Status().Pools[0].Replaced)
		})
	}
}

func killOne(sp *assembly.Host, dice *rand.Rand) {
	if all := sp.Workers(""); len(all) > 0 {
		if p := all[dice.IntN(len(all))].Process; p.PID > 0 {
			proc.Kill(proc.ID{PID: p.PID, Start: p.StartTime})
		}
	}
}

func wantEchoed(t *testing.T, sp snakepit.Caller, sent []byte) {
	t.Helper()
	got, err := withValue[[]byte](t.Context(), sp, "echo", sent)
	for tries := 0; errdefs.ReasonOf(err) == errdefs.WorkerCrashed && tries < 10; tries++ {
		got, err = withValue[[]byte](t.Context(), sp, "echo", sent)
	}
	if err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d bytes came back as %d others: %v", len(sent), len(got), err)
	}
}
