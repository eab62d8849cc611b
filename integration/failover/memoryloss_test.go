//go:build integration && linux

package failover_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// BenchmarkMemoryLostMachine times the next answer of a session of 64 MiB, from the moment at which its
// node's cable is pulled. `make bench-memory` runs it.
func BenchmarkMemoryLostMachine(b *testing.B) {
	const size, limit, rounds = 64 << 20, 3 * time.Second, 3
	s := tallySite(b, "sleep_after=10m")
	s.start()
	clients := s.clients()
	var plain float64
	err := callAnn(b, clients[0], "fill", map[string]any{"size": size}, nil)
	if err == nil {
		err = callAnn(b, clients[0], "dump", map[string]any{"path": filepath.Join(s.dir, "plain.pickle")}, &plain)
	}
	if err != nil {
		b.Fatal(err)
	}
	for _, role := range []string{"follower", "leader"} {
		var times []time.Duration
		for range rounds {
			victim := s.leader()
			if role == "follower" {
				victim = s.other(victim)
			}
			times = append(times, s.timeLossOf(victim, clients[slices.Index(s.nodes, s.other(victim))], size))
		}
		slices.Sort(times)
		took, verdict := times[rounds/2].Round(time.Millisecond), "met"
		if took > limit {
			verdict = "MISSED"
		}
		_, _ = fmt.Fprintf(os.Stdout, "%-52s %10s  limit %-8s %-6s  %.1f of a plain dump's %.0fms; the longest of %d: %s\n",
			"64 MiB answer after the loss of a "+role+"'s machine", took, limit, verdict, took.Seconds()/plain, plain*1000, rounds, times[rounds-1].Round(time.Millisecond))
	}
	s.end()
}

// timeLossOf moves the session to the victim, and destroys that node. It starts the node again at the end.
func (s *site) timeLossOf(victim *node, through *client.Client, size int) time.Duration {
	s.t.Helper()
	answers := func() bool {
		var got int
		return callAnn(s.t, through, "measure", nil, &got) == nil && got == size
	}
	s.insist(victim, "sessions", "move", "ann", victim.name)
	s.eventually("an answer after the move", answers)
	began := time.Now()
	s.lan.unplug(victim.name)
	s.powerOff(victim)
	s.eventually("an answer after the loss", answers)
	took := time.Since(began)
	s.lan.plugIn(victim.name)
	victim.begin()
	victim.await()
	s.awaitVoters()
	return took
}

// callAnn calls in the pool sync, where an answer shows that a second node has the checkpoint.
func callAnn(tb testing.TB, c *client.Client, tool string, args map[string]any, result any) error {
	tb.Helper()
	return c.Call(tb.Context(), tool, args, result, snakepit.Pool("sync"), snakepit.Session("ann"), snakepit.Idempotent())
}
