//go:build integration && linux

package failover_test

import (
	"slices"
	"testing"
	"time"
)

// BenchmarkFailoverTimes measures how long the sessions of a node are without an answer, as the median over some rounds of each fault.
func BenchmarkFailoverTimes(b *testing.B) {
	for _, f := range []repeatedFault{
		{"follower-killed", false, (*trial).killHost, (*trial).restartHost},
		{"leader-killed", true, (*trial).killHost, (*trial).restartHost},
		{"follower-cut-off", false, (*trial).isolateHost, (*trial).rejoinHost},
		{"leader-cut-off", true, (*trial).isolateHost, (*trial).rejoinHost},
	} {
		b.Run(f.name, func(b *testing.B) {
			tr := underLoad(b)
			var all []time.Duration
			for b.Loop() {
				all = append(all, f.round(tr)...)
			}
			tr.judge("")
			slices.Sort(all)
			if len(all) == 0 {
				b.Fatal("no session was there to move")
			}
			b.ReportMetric(quantile(all, 0.5).Seconds(), f.name+"-s")
			b.ReportMetric(quantile(all, 1).Seconds(), "longest-s")
		})
	}
}

// repeatedFault is a fault that can be healed.
type repeatedFault struct {
	name         string
	leads        bool // the victim is the leader
	strike, heal func(*trial, *node)
}

// round returns the time until the next answer for each session of the victim.
func (f repeatedFault) round(tr *trial) []time.Duration {
	tr.t.Helper()
	victim := tr.leader()
	if !f.leads {
		victim = tr.other(victim)
	}
	tr.strike(func() { f.strike(tr, victim) })
	tr.settle()
	times, _ := outage(of(tr.load.seen(), victim.name, tr.fault), tr.fault)
	f.heal(tr, victim)
	tr.comesBack(victim)
	tr.spread()
	return times
}

// spread rebalances until each node has answered sessions again.
func (tr *trial) spread() {
	tr.t.Helper()
	tr.eventually("an answer from each node", func() bool {
		// A node is up before each of the others has a new connection to it.
		if _, err := tr.nodes[0].try("cluster", "rebalance"); err != nil {
			tr.t.Log(err)
			return false
		}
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
