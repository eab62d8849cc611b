package cli

import (
	"context"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"
)

func metric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func gogc() uint64 { return metric("/gc/gogc:percent") }

// tune runs a tuner until the test ends. To it, any two collections are close to each other.
func tune(t *testing.T, idleAfter time.Duration) {
	t.Helper()
	before := debug.SetGCPercent(defaultPercent)
	var running sync.WaitGroup
	running.Go(func() {
		(&tuner{busyWithin: time.Hour, idleAfter: idleAfter, percent: defaultPercent}).run(t.Context())
	})
	t.Cleanup(func() {
		running.Wait()
		if left := debug.SetGCPercent(before); left != defaultPercent {
			t.Errorf("the tuner has left GOGC at %d", left)
		}
	})
}

// await repeats an action until a fact holds.
func await(t *testing.T, fact string, action func(), holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !holds() {
		if ctx.Err() != nil {
			t.Fatalf("not after a minute: %s; GOGC is %d", fact, gogc())
		}
		action()
	}
}

func TestBusyProgramGetsRoomUntilItsHeapIsLarge(t *testing.T) {
	tune(t, time.Hour)
	await(t, "a small heap has room", runtime.GC, func() bool { return metric("/gc/heap/goal:bytes") >= room })
	if goal := metric("/gc/heap/goal:bytes"); goal > room+smallestHeap {
		t.Errorf("the heap's goal is %d MiB", goal>>20)
	}
	large := make([]byte, room)
	await(t, "a large heap has Go's own goal", runtime.GC, func() bool { return gogc() == defaultPercent })
	runtime.KeepAlive(large)
	await(t, "the room is back", runtime.GC, func() bool { return gogc() > defaultPercent })
}

func TestIdleProgramReturnsItsGarbageToTheSystem(t *testing.T) {
	tune(t, 200*time.Millisecond)
	await(t, "the heap has room", runtime.GC, func() bool { return gogc() > defaultPercent })
	runtime.KeepAlive(make([]byte, room/2))
	await(t, "the memory is returned", runtime.Gosched, func() bool {
		return metric("/memory/classes/heap/objects:bytes")+metric("/memory/classes/heap/free:bytes") < room/4
	})
}

func TestRareCollectionsChangeNothing(t *testing.T) {
	rare := tuner{busyWithin: time.Second, percent: defaultPercent, last: time.Now().Add(-time.Minute)}
	rare.adjust()
	if rare.percent != defaultPercent {
		t.Errorf("GOGC is %d", rare.percent)
	}
}

func TestEnvironmentOverridesTheRoom(t *testing.T) {
	for name, value := range map[string]string{"GOGC": "100", "GOMEMLIMIT": "1GiB"} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, value)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			keepHeadroom(ctx)
			if ctx.Err() != nil {
				t.Error("Run has adjusted the collector until its context ended")
			}
		})
	}
}
