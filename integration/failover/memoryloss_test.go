//go:build integration && linux

package failover_test

import (
	"slices"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
)

// BenchmarkLostMachine times the next answer of a session of 64 MiB, from the moment at which its
// node's cable is pulled.
func BenchmarkLostMachine(b *testing.B) {
	const size, rounds = 64 << 20, 3
	s := tallySite(b, "sleep_after=10m")
	s.start()
	clients := s.clients()
	if err := callAnn(b, clients[0], "fill", map[string]any{"size": size}, nil); err != nil {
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
		b.ReportMetric(times[rounds/2].Seconds(), role+"-lost-s")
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
