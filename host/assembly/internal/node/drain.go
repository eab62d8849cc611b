package node

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A drain is a record in the registry, so it outlasts the command and restarts. Each part follows that record: the node
// gives up its sessions and the leadership (here), the leader its vote, and the sessions' owners its copies.

const (
	// drainPause is the time between two looks at what a drained node still has.
	drainPause = time.Second
	// drainRetry follows an attempt that has left sessions behind, since each attempt may interrupt their calls.
	drainRetry = 5 * time.Second
	// renewedLately is half a lease on a fast network.
	renewedLately = 500 * time.Millisecond
)

// DrainNode implements rpc.ClusterAdmin.
func (a admin) DrainNode(ctx context.Context, id string) error {
	registry := a.n.registry()
	if err := registry.Consistent(ctx); err != nil {
		return err
	}
	switch {
	case !a.n.hasMember(id):
		return errdefs.New(errdefs.InvalidArguments, "node %q is no member of the cluster", names.Cut(id))
	case replicated.HasDrain(registry.Records(), id):
		return nil
	case a.n.undrainedBeside(id, (*fsm.Member).Serves) < checkpoint.MinCopies:
		e := errdefs.New(errdefs.Conflict, "node %q isn't drained, since fewer than two other nodes could take its sessions and copies", id)
		e.Hint = "add a node, bring one back, or undo another drain"
		return e
	}
	_, err := registry.Records().Put(ctx, replicated.Drains, id, nil, replicated.AnyVersion)
	return err
}

// UndoDrain implements rpc.ClusterAdmin.
func (a admin) UndoDrain(ctx context.Context, id string) error {
	return a.n.registry().Records().Delete(ctx, replicated.Drains, id, replicated.AnyVersion)
}

// HasDrain reports whether an operator drains this node.
func (n *Node) HasDrain() bool { return replicated.HasDrain(n.registry().Records(), n.registry().ID()) }

// FollowDrain gives this node's sessions and its leadership away while it has a drain, until ctx ends.
func (n *Node) FollowDrain(ctx context.Context) {
	for n.awaitDrain(ctx, true) {
		draining, undone := context.WithCancel(ctx)
		var work sync.WaitGroup
		work.Go(func() { n.keepEmpty(draining) })
		n.awaitDrain(ctx, false)
		undone()
		work.Wait()
	}
}

// awaitDrain waits until HasDrain gives want, and reports whether ctx has lasted.
func (n *Node) awaitDrain(ctx context.Context, want bool) bool {
	for ctx.Err() == nil {
		changed := n.registry().Records().Changed(replicated.Drains)
		if n.HasDrain() == want {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

func (n *Node) keepEmpty(ctx context.Context) {
	defer n.drainTrouble.Store(nil)
	for ; ctx.Err() == nil; sleep.For(ctx, drainPause) {
		if !n.Quorum() { // The record may be outdated.
			continue
		}
		isMember := func(m *fsm.Member) bool { return m.Status != fsm.StatusLeft }
		if n.undrainedBeside(n.registry().ID(), isMember) == 0 { // as after `cluster recover`
			err := admin{n}.UndoDrain(ctx, n.registry().ID())
			n.cfg.Logger.Error("this node's drain is undone, since no other member is left to serve sessions", "error", err)
			continue
		}
		n.passLeadership(ctx)
		trouble := n.passSessions(ctx)
		n.drainTrouble.Store(trouble)
		if trouble != nil {
			sleep.For(ctx, drainRetry)
		}
	}
}

// undrainedBeside counts the nodes other than id that fit, and have no drain.
func (n *Node) undrainedBeside(id string, fits func(*fsm.Member) bool) (count int) {
	for _, m := range n.registry().Members() {
		if m.ID != id && fits(&m) && !replicated.HasDrain(n.registry().Records(), m.ID) {
			count++
		}
	}
	return count
}

// passLeadership lets another node lead, if this one does. Raft takes no write during a transfer, so a failed one is followed by a pause.
func (n *Node) passLeadership(ctx context.Context) {
	next := nextLeader(n.registry().Overview(), n.registry().Renewals(), cluster.Patience(n.cfg.Knobs.Timing, renewedLately))
	if next != "" && n.registry().Transfer(ctx, next) != nil {
		sleep.For(ctx, drainRetry)
	}
}

// nextLeader chooses a voter that is up, since a drained one would pass the leadership back, and that has renewed its lease
// lately, since a dead one is up until the leader writes that it's down. It returns "" if there is none.
func nextLeader(o cluster.Overview, renewals map[string]time.Duration, lately time.Duration) string {
	for _, m := range o.Members {
		age, hasRenewed := renewals[m.ID]
		if o.Leader == o.ID && m.ID != o.ID && m.Voter && m.Status == fsm.StatusUp && hasRenewed && age < lately {
			return m.ID
		}
	}
	return ""
}

// passSessions moves all sessions away, and says why some stay; nil: none does, or the next attempt may move them.
func (n *Node) passSessions(ctx context.Context) *string {
	a := admin{n}
	before := a.owned()
	if before == 0 {
		return nil
	}
	_, err := a.moveWithRetry(sessions.ByDrain(ctx))
	switch left := a.owned(); {
	case left != before:
		return nil
	case err != nil:
		return new(n.reportUnmoved(left, errdefs.Of(err)))
	default:
		return new(fmt.Sprintf("%d of its sessions have the availability local, and stay until they are closed", left))
	}
}

// reportUnmoved says why sessions stay. The role read gets the cluster's status, so a private text goes only to the log.
func (n *Node) reportUnmoved(left uint64, cause *errdefs.Error) string {
	text := fmt.Sprintf("%d of its sessions can't be moved: %s", left, cause.PublicText())
	if !cause.IsPrivate() {
		return text
	}
	text += "; the node's log has the text"
	if last := n.drainTrouble.Load(); last == nil || *last != text {
		n.cfg.Logger.Error("the drain can't move sessions", "sessions", left, "error", cause)
	}
	return text
}

// drainReports has what only this node knows of its drain.
func (n *Node) drainReports() (all []members.Warning) {
	if !n.isBound.Load() || !n.HasDrain() {
		return nil
	}
	if trouble := n.drainTrouble.Load(); trouble != nil {
		all = append(all, members.Warning{Kind: replicated.ReportDrainBlocked, Text: *trouble})
	}
	if jobs := n.engine.Status().Jobs; jobs > 0 {
		all = append(all, members.Warning{Kind: replicated.ReportDrainWaits, Text: fmt.Sprintf("%d of its jobs", jobs)})
	}
	return all
}
