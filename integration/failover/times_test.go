//go:build integration && linux

package failover_test

import (
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// TestFailoverTimes measures how long sessions are without an answer, over many rounds of
// each fault, and compares that with what is stated for a quiet machine. It takes some ten
// seconds a round, and runs only when SNAKEPIT_TEST_ROUNDS says how many there are to be.
func TestFailoverTimes(t *testing.T) {
	slow.System(t)
	rounds, err := strconv.Atoi(os.Getenv("SNAKEPIT_TEST_ROUNDS"))
	if err != nil || rounds < 1 {
		t.Skip("SNAKEPIT_TEST_ROUNDS isn't set")
	}
	for _, f := range []struct {
		name         string
		leads        bool // the victim is the leader
		strike, heal func(*trial, *node)
		stated       time.Duration // for 99 of 100 sessions
	}{
		{"a follower's host is killed", false, (*trial).killHost, (*trial).restartHost, 1600 * time.Millisecond},
		{"the leader's host is killed", true, (*trial).killHost, (*trial).restartHost, 2200 * time.Millisecond},
		{"a follower reaches clients alone", false, (*trial).isolateHost, (*trial).rejoinHost, 2500 * time.Millisecond},
		{"the leader reaches clients alone", true, (*trial).isolateHost, (*trial).rejoinHost, 2500 * time.Millisecond},
	} {
		t.Run(f.name, func(t *testing.T) {
			tr := underLoad(t)
			var all []time.Duration
			for round := range rounds {
				victim := tr.leader()
				if !f.leads {
					victim = tr.other(victim)
				}
				tr.strike(func() { f.strike(tr, victim) })
				tr.settle()
				times, _ := outage(of(tr.load.seen(), victim.name, tr.fault), tr.fault)
				t.Logf("round %d: %d sessions of %s, p50 %s, the last %s", round+1, len(times), victim.name, quantile(times, 0.5), quantile(times, 1))
				all = append(all, times...)
				f.heal(tr, victim)
				tr.comesBack(victim)
				tr.spread()
			}
			tr.judge("")
			slices.Sort(all)
			p99 := quantile(all, 0.99)
			t.Logf("%d sessions in %d rounds: p50 %s, p99 %s, the last %s", len(all), rounds, quantile(all, 0.5), p99, quantile(all, 1))
			if p99 > f.stated {
				t.Errorf("p99 is %s, where %s is stated for a quiet machine", p99, f.stated)
			}
		})
	}
}

// spread rebalances until each node has answered sessions again.
func (tr *trial) spread() {
	tr.t.Helper()
	tr.eventually("an answer from each node", func() bool {
		tr.nodes[0].tool("cluster", "rebalance")
		since, from := bootTime(), map[string]bool{}
		tr.eventually("an answer for every session", func() bool { return tr.answered(since) >= sessionsUnderLoad })
		for _, a := range tr.load.seen() {
			if a.Session != "" && a.Reason == "" && a.Begin > since {
				from[a.Result.Node] = true
			}
		}
		return len(from) == len(tr.nodes)
	})
}

func (tr *trial) killHost(n *node) { n.kill() }

func (tr *trial) restartHost(n *node) {
	n.begin()
	n.await()
}

func (tr *trial) isolateHost(n *node) { tr.isolate(n) }

func (tr *trial) rejoinHost(n *node) { tr.rejoin(n) }
