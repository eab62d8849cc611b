package memorystore

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

func largeDict(mebibytes int) *worker {
	chunks := make([]string, mebibytes)
	for i := range chunks {
		chunks[i] = strings.Repeat(fmt.Sprintf("%08d", i), maxChunkSize/8)
	}
	return dict(chunks...)
}

func durable(c *Config) { c.NoSync = false }

func (r *rig) readAll(id driver.SessionID) {
	ticket, err := r.Offer(r.registry.row(r.tb, id))
	must(r.tb, err)
	must(r.tb, readCheckpoint(ticket, func([]byte) {}))
}

func BenchmarkWriteGiB(b *testing.B) {
	r, w := newRig(b, durable), largeDict(1024)
	for b.Loop() {
		r.save("ann", w)
		b.StopTimer()
		r.registry.close(b, "ann")
		r.collectNow()
		b.StartTimer()
	}
}

func BenchmarkReadGiB(b *testing.B) {
	r := newRig(b)
	r.save("ann", largeDict(1024))
	for b.Loop() {
		r.readAll("ann")
	}
}

func BenchmarkFetch64MiB(b *testing.B) {
	n, a, _, _ := newNetwork(b)
	a.save("ann", largeDict(64))
	for i := 0; b.Loop(); i++ {
		node := n.add(fmt.Sprint(i))
		node.disk.fsync = newDisk("", false).fsync
		node.readAll("ann")
	}
}

func BenchmarkSmallCheckpoint(b *testing.B) {
	r := newRig(b, durable)
	for i := 0; b.Loop(); i++ {
		r.save("ann", dict(fmt.Sprint(i)))
	}
}

func BenchmarkSmallCheckpointWithCopy(b *testing.B) {
	n, a, _, _ := newNetwork(b)
	for _, node := range n.nodes {
		node.disk.fsync = newDisk("", false).fsync
	}
	for i := 0; b.Loop(); i++ {
		a.save("ann", dict(fmt.Sprint(i)))
	}
}

// BenchmarkTenThousand has 10,000 checkpoints of two chunks each.
func BenchmarkTenThousand(b *testing.B) {
	const count = 10_000
	r := newRig(b)
	for i := range count {
		r.save(driver.SessionID(fmt.Sprint("session-", i)), dict(fmt.Sprint("a", i), fmt.Sprint("b", i)))
	}
	b.Run("collect", func(b *testing.B) {
		for b.Loop() {
			r.collectNow()
		}
	})
	b.Run("load", func(b *testing.B) {
		before := heapBytes()
		var s *Store
		for b.Loop() {
			s = New(Config{Dir: r.cfg.Dir})
			must(b, s.open())
			must(b, s.load(b.Context()))
		}
		b.ReportMetric((heapBytes()-before)/float64(s.Usage().Checkpoints), "B/checkpoint")
	})
}

func heapBytes() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkExpiryOf100000 reports how long the removal of that many checkpoints takes, and the slowest checkpoint meanwhile.
func BenchmarkExpiryOf100000(b *testing.B) {
	for name, isFull := range map[string]bool{"with room": false, "full": true} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				r := newRig(b)
				for i := range 100_000 {
					id := driver.SessionID(fmt.Sprint(i))
					r.save(id, dict(string(id)))
					r.registry.close(b, id)
				}
				if isFull {
					r.cfg.Limit = r.Usage().Bytes
				}
				r.saveDuringCollection(b)
			}
		})
	}
}

func (r *rig) saveDuringCollection(b *testing.B) {
	b.Helper()
	var collector sync.WaitGroup
	defer collector.Wait()
	over, began := make(chan struct{}), time.Now()
	collector.Go(func() {
		defer close(over)
		_ = r.collect(b.Context()) // The tests look at its errors.
	})
	var slowest time.Duration
	pace := time.NewTicker(2 * time.Millisecond)
	defer pace.Stop()
	for i := 0; !isClosed(over); i++ {
		asked := time.Now()
		r.save("ann", dict(fmt.Sprint("new", i)))
		slowest = max(slowest, time.Since(asked))
		<-pace.C
	}
	b.ReportMetric(time.Since(began).Seconds(), "s/removal")
	b.ReportMetric(slowest.Seconds()*1000, "ms/slowest-checkpoint")
}
