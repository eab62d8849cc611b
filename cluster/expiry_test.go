package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// BenchmarkExpiryOf100000 lets that many sessions of a registry on disk expire at once, as an hour after a restart. It
// reports how long their removal takes, and the slowest call of each kind before and during it.
func BenchmarkExpiryOf100000(b *testing.B) {
	const sessions, ttl = 100_000, 4 * time.Second
	for b.Loop() {
		n, err := cluster.Open(b.Context(), cluster.Config{Dir: b.TempDir(), MaxSessions: 2 * sessions})
		if err != nil {
			b.Fatal(err)
		}
		var writers errgroup.Group
		writers.SetLimit(256)
		for i := range sessions {
			writers.Go(func() error {
				_, err := n.OpenSession(b.Context(), driver.Session{ID: driver.SessionID(fmt.Sprint("old", i)), Pool: "ml", TTL: ttl})
				return err
			})
		}
		if err := writers.Wait(); err != nil {
			b.Fatal(err)
		}
		expiry := time.Now().Add(ttl)
		h := startHostOn(b, n, 2*sessions)
		if err := h.Ready(b.Context()); err != nil {
			b.Fatal(err)
		}
		h.reportSlowestCalls(b, "before", func() bool { return time.Now().Before(expiry) })
		h.reportSlowestCalls(b, "during", func() bool { return h.Status().Sessions > 2 })
		b.ReportMetric(time.Since(expiry).Seconds(), "s/removal")
		h.stop()
		closed(b, n)
	}
}

func (l *live) reportSlowestCalls(b *testing.B, when string, goesOn func() bool) {
	b.Helper()
	slowest := map[string]time.Duration{}
	for goesOn() {
		for kind, id := range map[string]driver.SessionID{"plain": "", "session": "known", "new-session": "new"} {
			began := time.Now()
			if err := l.call(b, driver.Request{Tool: "echo", Session: id}); err != nil {
				b.Fatal(err)
			}
			slowest[kind] = max(slowest[kind], time.Since(began))
		}
		if err := l.CloseSession(b.Context(), "new"); err != nil {
			b.Fatal(err)
		}
	}
	for kind, took := range slowest {
		b.ReportMetric(took.Seconds()*1000, "ms/"+kind+"-"+when)
	}
}
