package cluster

import (
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// diskWait is how long a write may take, on a fast network, before the disk is said to
// hang. It's shorter than holdWait, so that another node leads while writers still wait for
// a leader.
const diskWait = time.Second

// diskWatchdog measures how long writes to a log take. Raft makes one write at a time, and
// does nothing else meanwhile. A disk that hangs gives no error, so nothing else notices.
//
// While the disk hangs, Overview.DiskHangs says so, and guardedTransport sends nothing. A
// leader whose disk hangs can't be asked to hand over, since Raft hears nothing. Its
// silence makes another node lead, 0.4 to 0.9 s later. When the disk goes on, the node
// follows.
type diskWatchdog struct {
	logStore

	log    hclog.Logger
	bound  time.Duration
	health *diskHealth // nil: unknown
	times  *writeTimes

	mu      sync.Mutex // guards all below
	writing int        // writes under way; the term may be written while entries are
	since   time.Time  // when the first of them began
}

func newDiskWatchdog(l logStore, log hclog.Logger, bound time.Duration) *diskWatchdog {
	return &diskWatchdog{logStore: l, log: log, bound: bound, times: newWriteTimes(bound / 5)}
}

// waiting returns how long writes have been under way, or zero if no write is.
func (w *diskWatchdog) waiting() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.writing == 0 {
		return 0
	}
	return time.Since(w.since)
}

func (w *diskWatchdog) begin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writing++
	if w.writing == 1 {
		w.since = time.Now()
	}
}

func (w *diskWatchdog) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.writing--
}

// hangs reports whether the write under way takes too long.
func (w *diskWatchdog) hangs() bool { return w.waiting() > w.bound }

// unfit reports whether another node should lead rather than this node.
func (w *diskWatchdog) unfit() bool { return w.waiting() > w.times.bound || w.times.unfit() }

func (w *diskWatchdog) write(do func() error) error {
	w.begin()
	defer w.end()
	late := time.AfterFunc(w.bound, func() {
		if w.health != nil && w.health.refused() != nil {
			return // the disk doesn't hang but refuses to write, which is logged elsewhere
		}
		w.log.Error("the disk hangs: a write to the registry's log isn't done", "after", w.bound)
	})
	defer late.Stop() // also when the store ends this goroutine
	err := w.times.timeWrite(do)
	if !late.Stop() && err == nil {
		w.log.Warn("the disk goes on", "after", w.waiting())
	}
	return err
}

// IsMonotonic implements [raft.MonotonicLogStore]. It makes Raft remove the whole log of a node that is
// sent a snapshot. That node's entries are older than the snapshot, and a log with a hole counts as
// damaged.
func (w *diskWatchdog) IsMonotonic() bool { return true }

// StoreLogs implements [raft.LogStore].
func (w *diskWatchdog) StoreLogs(l []*raft.Log) error {
	return w.write(func() error { return w.logStore.StoreLogs(l) })
}

// StoreLog implements [raft.LogStore].
func (w *diskWatchdog) StoreLog(l *raft.Log) error {
	return w.write(func() error { return w.logStore.StoreLog(l) })
}

// Set implements [raft.StableStore].
func (w *diskWatchdog) Set(key, value []byte) error {
	return w.write(func() error { return w.logStore.Set(key, value) })
}

// SetUint64 implements [raft.StableStore].
func (w *diskWatchdog) SetUint64(key []byte, value uint64) error {
	return w.write(func() error { return w.logStore.SetUint64(key, value) })
}
