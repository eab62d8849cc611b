//go:build integration && linux

package failover_test

import (
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// cut loses all that goes from one name to another, both ways. Others still reach both. mend
// undoes it.
func (l *lan) cut(a, b string) { l.betweenBoth("add", a, b) }

func (l *lan) mend(a, b string) { l.betweenBoth("del", a, b) }

func (l *lan) betweenBoth(do, a, b string) {
	l.t.Helper()
	l.in(l.router, "rule", do, "from", l.address(a), "to", l.address(b), "blackhole")
	l.in(l.router, "rule", do, "from", l.address(b), "to", l.address(a), "blackhole")
}

// isolate cuts a node off from the other nodes, but not from clients. rejoin undoes it.
func (s *site) isolate(n *node) { s.withOthers(n, s.lan.cut) }

func (s *site) rejoin(n *node) { s.withOthers(n, s.lan.mend) }

func (s *site) withOthers(n *node, do func(a, b string)) {
	for _, o := range s.nodes {
		if o != n {
			do(n.name, o.name)
		}
	}
}

func TestNodeThatOnlyClientsReachSendsItsCallersOn(t *testing.T) {
	slow.System(t)
	tr := underLoad(t)
	victim := tr.other(tr.leader())
	tr.strike(func() { tr.isolate(victim) })
	tr.settle()
	answered := bootTime()
	tr.rejoin(victim)
	tr.comesBack(victim)
	tr.judge(victim.name)
	for _, a := range tr.load.seen() {
		if a.End < tr.fault || a.Begin > answered || a.Reason == "" {
			continue
		}
		if lost := a.Reason == errdefs.Fenced || a.Reason == errdefs.SessionMoved || a.Reason == errdefs.HostUnreachable; !lost || !a.MayRun {
			t.Errorf("session %q: a call failed that could have gone elsewhere, or that nothing had ended: %s", a.Session, a.Error)
		}
	}
}

func TestCallersWithoutAMajorityAreToldSo(t *testing.T) {
	slow.System(t)
	tr := underLoad(t)
	survivor := tr.nodes[0]
	tr.strike(func() {
		for _, n := range tr.nodes[1:] {
			n.kill()
		}
	})
	told := map[string]bool{}
	tr.eventually("no_quorum for every session", func() bool {
		for _, a := range tr.load.seen() {
			if a.End > tr.fault && a.Reason == errdefs.NoQuorum && !a.MayRun {
				told[a.Session] = true
			}
		}
		return len(told) == sessionsUnderLoad
	})
	back := bootTime()
	for _, n := range tr.nodes[1:] {
		n.begin()
	}
	for _, n := range tr.nodes[1:] {
		n.await()
	}
	tr.settle()
	tr.judge("")
	for _, a := range tr.load.seen() {
		if a.End < tr.fault || a.Begin > back || a.Reason == "" {
			continue
		}
		switch {
		case a.Session == "" && !a.MayRun:
			t.Errorf("a call without a session failed although %s was there: %s", survivor.name, a.Error)
		case a.Reason == errdefs.QueueTimeout || a.Reason == errdefs.Deadline:
			t.Errorf("session %s waited for nothing: %s", a.Session, a.Error)
		}
	}
}
