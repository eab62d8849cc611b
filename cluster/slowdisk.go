package cluster

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/cluster/internal/leader"
)

const (
	// warnEvery is the time between two warnings of a disk that stays slow.
	warnEvery = time.Minute
	// yieldWait is how long a node with a slow disk may take to step down: three writes that nearly
	// hang, and the writes that were under way.
	yieldWait = 5 * diskWait
	// lagFactor is how many times faster the other disks must be before a leader whose disk lags gives way.
	lagFactor = 4
	// lagYieldEvery is the least time between two hand-overs of one node for a disk that lags.
	lagYieldEvery = time.Minute
)

// yieldWithSlowDisk lets another node lead while this node's disk is slow, or lags far behind the other
// disks, until ctx ends. Each write of the cluster waits for the leader's disk, but only for the faster
// half of the other voters' disks. It tries again after each slow write, since at first no other node
// may have a good disk.
func (m *membership) yieldWithSlowDisk(ctx context.Context) {
	times := m.n.disk.watchdog.times
	var warned, yielded time.Time
	for {
		select {
		case <-times.slowed:
		case <-ctx.Done():
			return
		}
		took := times.slow()
		if took == 0 {
			if time.Since(yielded) > lagYieldEvery && m.yieldToFaster(ctx, times.lag()) {
				yielded = time.Now()
			}
			continue
		}
		if time.Since(warned) > warnEvery {
			warned = time.Now()
			m.n.log.Warn("the disk of the registry is slow: look at the disk, or what else uses it", "write", took)
		}
		m.yield(ctx, took)
	}
}

// yield hands over the leadership, if this node has it and there is a node with a good disk.
func (m *membership) yield(ctx context.Context, took time.Duration) {
	l := m.leading.Load()
	if now, _ := m.observer.leader(); l == nil || now != m.n.ID() {
		return
	}
	to := l.GoodSuccessor()
	if to == "" {
		m.n.log.Debug("no other voter has a better disk")
		return
	}
	m.yieldTo(ctx, l, to, took)
}

// yieldToFaster hands over the leadership if this node has it, and a majority writes much faster than
// took. It reports whether it has tried.
func (m *membership) yieldToFaster(ctx context.Context, took time.Duration) bool {
	l := m.leading.Load()
	if l == nil {
		return false
	}
	to := l.FasterSuccessor(took / lagFactor)
	if to == "" {
		return false
	}
	m.yieldTo(ctx, l, to, took)
	return true
}

func (m *membership) yieldTo(ctx context.Context, l *leader.Leader, to string, took time.Duration) {
	m.n.log.Warn("another node is to lead, since this one's disk is slow", "write", took, "node", to)
	m.successor.Store(&to)
	defer m.successor.Store(nil)
	if err := l.HandOver(to); err != nil {
		m.n.log.Debug("it doesn't lead yet", "node", to, "error", err)
	}
	m.awaitOtherLeader(ctx)
}

// awaitOtherLeader waits until another node leads and this node has stepped down, or for a while. Raft
// writes three values to the slow disk before that. Meanwhile this node renews its lease at
// renewalTarget.
func (m *membership) awaitOtherLeader(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, m.n.timing.scale(yieldWait))
	defer cancel()
	for ctx.Err() == nil {
		leader, changed := m.observer.leader()
		if leader != "" && leader != m.n.ID() && m.leading.Load() == nil {
			return
		}
		m.waitForLeader(ctx, retryEvery, changed)
	}
}

// renewalTarget returns the node at which to renew the lease. An empty result stands for the leader as
// this node knows it.
func (m *membership) renewalTarget() string {
	next := m.successor.Load()
	if next == nil {
		return ""
	}
	if leader, _ := m.observer.leader(); leader != "" && leader != m.n.ID() {
		return leader
	}
	return *next
}
