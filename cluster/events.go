package cluster

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
)

const (
	// eventPause is how long events are collected, so that a burst is told at once.
	eventPause = 500 * time.Millisecond
	// fateWait is how long tellEvents holds back a change of the leader, at most, to learn what became
	// of the former leader. A lost leader is down by then.
	fateWait = 3 * leaseTTL
)

// tellEvents tells the host what happens to the cluster.
func (m *membership) tellEvents(ctx context.Context) {
	var last formerLeader
	for {
		var events []fsm.Event
		leader, changed := m.observer.leader()
		if leader != "" && leader != last.id {
			events = append(events, m.leaderChange(ctx, last, leader))
			last.id = leader
		}
		if leader != "" {
			last.row = m.n.machine.Member(leader)
		}
		events = append(events, m.watch.TakeEvents()...)
		if m.n.cfg.OnEvents != nil && len(events) > 0 {
			m.n.cfg.OnEvents(events)
		}
		select {
		case <-changed:
		case <-m.watch.EventsChanged:
			m.waitForLeader(ctx, eventPause, changed)
		case <-ctx.Done():
			return
		}
	}
}

// formerLeader is the node that led until now. The zero value means that this start of the node knew
// no leader.
type formerLeader struct {
	id  string
	row *fsm.Member // as it was while it led; nil: unknown
}

// leaderChange returns the event that leader leads now. It first waits until it's known what became of
// the former leader.
func (m *membership) leaderChange(ctx context.Context, last formerLeader, leader string) fsm.Event {
	e := fsm.Event{Kind: fsm.LeaderChanged, Node: last.id, To: leader}
	if last.id != "" {
		e.Planned = m.awaitEnd(ctx, last)
	}
	if row := m.n.machine.Member(last.id); row != nil {
		e.Name = row.Name
	}
	if row := m.n.machine.Member(leader); row != nil {
		e.ToName = row.Name
	}
	return e
}

// awaitEnd reports whether a former leader ends in order. Such a node hands the leadership over first,
// and then gives its lease back. A leader that is lost, or that goes on running, doesn't do that.
func (m *membership) awaitEnd(ctx context.Context, last formerLeader) bool {
	limit := time.NewTimer(m.n.timing.scale(fateWait))
	defer limit.Stop()
	for {
		row := m.n.machine.Member(last.id)
		switch {
		case last.row != nil && m.watch.HasStopped(last.row): // it may have started again since
			return true
		case row == nil:
			return false
		case row.Status == fsm.StatusDown:
			return m.watch.HasStopped(row)
		case row.Status != fsm.StatusUp: // it drains, pauses or has left
			return true
		}
		select {
		case <-m.watch.EventsChanged: // tellEvents takes the events
		case <-limit.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}
