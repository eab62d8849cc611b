package cli

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

const (
	// room is by how much a busy program's heap may grow between two collections.
	room = 32 << 20

	// defaultPercent is Go's own GOGC.
	defaultPercent = 100
	// smallestHeap is Go's lowest goal for the heap at defaultPercent. That goal grows with the percentage.
	smallestHeap = 4 << 20
)

// keepHeadroom adjusts the garbage collector until ctx ends. It returns at once if the environment has GOGC or
// GOMEMLIMIT.
//
// Go collects when the heap has doubled. A host's live heap is a few megabytes, so under load it would collect several times
// for one large call. While collections follow each other closely, the heap may grow by 32 MiB between them. The collector's
// settings belong to the whole process, so an embedded host leaves them alone.
func keepHeadroom(ctx context.Context) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	// The room makes collections up to eight times rarer. A steady load that was busy doesn't look idle then.
	t := tuner{busyWithin: time.Second, idleAfter: 10 * time.Second, percent: defaultPercent}
	t.run(ctx)
}

type tuner struct {
	busyWithin time.Duration // two collections within this time show that the program is busy
	idleAfter  time.Duration // after this time without a collection, the room is given back

	percent int
	last    time.Time // of the latest collection
}

func (t *tuner) run(ctx context.Context) {
	defer t.set(defaultPercent)
	idle := time.NewTimer(t.idleAfter)
	defer idle.Stop()
	for collected := nextCollection(); ; {
		select {
		case <-collected:
			collected = nextCollection()
			idle.Reset(t.idleAfter)
			t.adjust()
		case <-idle.C:
			t.giveBack()
		case <-ctx.Done():
			return
		}
	}
}

// nextCollection returns a channel that is closed after the next collection.
func nextCollection() <-chan struct{} {
	collected := make(chan struct{})
	// An object with a pointer doesn't share its block with other small objects, which could keep it alive.
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, collected)
	return collected
}

func (t *tuner) adjust() {
	isBusy := t.percent > defaultPercent || time.Since(t.last) < t.busyWithin
	t.last = time.Now()
	if isBusy {
		t.set(percentFor(scanned()))
	}
}

func (t *tuner) giveBack() {
	if t.percent > defaultPercent {
		t.set(defaultPercent)
		debug.FreeOSMemory()
	}
}

func (t *tuner) set(percent int) {
	if percent != t.percent { // Each change stops the world.
		t.percent = percent
		debug.SetGCPercent(percent)
	}
}

// scanned returns the bytes to which Go applies the percentage: the live heap, stacks and globals.
func scanned() (bytes uint64) {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	metrics.Read(samples)
	for _, s := range samples {
		bytes += s.Value.Uint64()
	}
	return bytes
}

// percentFor returns the GOGC that leaves the room. It's rounded down, so that it seldom changes.
func percentFor(scanned uint64) int {
	const step = 50
	percent := int(defaultPercent * room / max(scanned, smallestHeap)) //nolint:gosec // at most 800
	return max(percent/step*step, defaultPercent)
}
