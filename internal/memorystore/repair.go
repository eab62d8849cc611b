package memorystore

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// repairPause is the least time between two rounds.
	repairPause = 2 * time.Second
	// roundLength is the time after which a round begins no further work, so that the next sees the news. While the
	// members stay as they are, a round may go on for its scanRest.
	roundLength = 5 * time.Second
	// repairWorkers is how many checkpoints are checked or copied at a time.
	repairWorkers = 4
	// absenceGrace is how long a node may be down or silent before its copies are replaced.
	absenceGrace = 15 * time.Second
	// firstCheckAfter spares the checkpoints of busy sessions, which are replaced earlier, their check.
	firstCheckAfter = 10 * time.Second
	// checkEvery is how often the nodes of a record are asked whether they have the checkpoint.
	checkEvery = 5 * time.Minute
	// retryAfter follows a visit that has left a checkpoint with too few copies.
	retryAfter = 10 * time.Second
)

// repair keeps up the copies of the checkpoints that [clusterView.repairs] gives to this node. One goroutine runs its rounds.
type repair struct {
	s *Store

	visiting slots                 // capacity 1: held while a round visits checkpoints
	trouble  atomic.Pointer[error] // why the last visit of some checkpoint has failed; nil: none has
	starts   atomic.Uint64         // counts the starts of nodes that observe has seen, with this node's
	copied   atomic.Uint64         // counts the visits that have made copies

	nodes  map[string]nodeHistory
	visits map[hash]*visit

	members   []Member  // as the last round has seen them
	restUntil time.Time // no round begins earlier, unless the members change
}

type nodeHistory struct {
	incarnation uint64
	downSince   time.Time // zero: it isn't down
}

// visit is what repair remembers of a checkpoint.
type visit struct {
	due          time.Time
	failingSince time.Time // zero: the last visit has found or made all copies
	isShort      bool      // too few nodes have answered that they have it
	err          error     // of the last visit
	copiedBefore uint64    // repair.copied when that visit failed
}

func newRepair(s *Store) *repair { return &repair{s: s, visiting: make(slots, 1)} }

func (r *repair) run(ctx context.Context) {
	surplusDue := time.Now().Add(surplusEvery)
	for sleep.For(ctx, repairPause) {
		if now := time.Now(); !now.Before(r.restUntil) || r.haveMembersChanged() {
			r.round(ctx, now)
		}
		if time.Now().After(surplusDue) {
			r.s.removeSurplus(ctx)
			surplusDue = time.Now().Add(surplusEvery)
		}
	}
}

// round visits the checkpoints that lack a copy, and then those whose check is due.
func (r *repair) round(ctx context.Context, now time.Time) {
	var rows []checkpoint.Row
	if len(r.s.peers.Members()) >= 2 {
		rows = r.s.cfg.Registry.Rows()
	}
	view := r.observe(now)
	groups, rest := groupRows(rows, view.repairs), scanRest(len(rows))
	if len(view.members) < 2 {
		groups = nil
	}
	if view.hasNodeInGrace() { // The end of a grace changes no member.
		rest = 0
	}
	due := r.schedule(groups, view, now)
	r.publish(groups, view)
	if len(due) > 0 && r.visiting.take(ctx) == nil {
		r.visitAll(ctx, due, view, now, rest)
		r.publish(groups, view)
		r.visiting.release()
	}
	r.restUntil = now
	if !r.isAnyFailing() {
		r.restUntil = now.Add(min(rest, stallAfter/2)) // A newcomer waits for the next round.
	}
}

// visitAll visits groups for roundLength, or for the longer time rest while the members stay as they are.
func (r *repair) visitAll(ctx context.Context, due []group, view clusterView, now time.Time, rest time.Duration) {
	began := time.Now()
	inParallel(ctx, due, func(g group) {
		if took := time.Since(began); took < roundLength || (took < rest && !r.haveMembersChanged()) {
			r.visit(ctx, g, view, now)
		}
	})
}

func (r *repair) haveMembersChanged() bool { return !slices.Equal(r.members, r.s.peers.Members()) }

func (r *repair) isAnyFailing() bool {
	for _, v := range r.visits {
		if !v.failingSince.IsZero() {
			return true
		}
	}
	return false
}

// observe notes which nodes are down. A node that has started again may have lost its disk, so all
// checks are then due.
func (r *repair) observe(now time.Time) clusterView {
	view := r.s.view()
	view.isAbsent = map[string]bool{}
	nodes := make(map[string]nodeHistory, len(view.members))
	for _, m := range view.members {
		was, isKnown := r.nodes[m.ID]
		next := nodeHistory{incarnation: m.Incarnation}
		if m.State == Down {
			next.downSince = firstTime(was.downSince, now)
			view.isAbsent[m.ID] = now.Sub(next.downSince) >= absenceGrace
		}
		if !isKnown || was.incarnation != m.Incarnation {
			r.starts.Add(1)
			for _, v := range r.visits {
				v.due = now
			}
		}
		nodes[m.ID] = next
	}
	r.nodes, r.members = nodes, view.members
	return view
}

// schedule returns the groups to visit, the most urgent first, and forgets the checkpoints that are gone.
func (r *repair) schedule(groups []group, view clusterView, now time.Time) []group {
	visits := make(map[hash]*visit, len(groups))
	var urgent, due []group
	for _, g := range groups {
		v := r.visits[g.manifest]
		if v == nil {
			v = &visit{due: now.Add(r.untilFirstCheck(g))}
		}
		visits[g.manifest] = v
		lacksCopy := slices.ContainsFunc(g.rows, func(row *checkpoint.Row) bool { return !view.isSettled(view.present(row.Nodes)) })
		switch {
		case lacksCopy && v.failingSince.IsZero():
			urgent = append(urgent, g)
		case !now.Before(v.due):
			due = append(due, g)
		}
	}
	r.visits = visits
	slices.SortFunc(due, func(a, b group) int { return visits[a.manifest].due.Compare(visits[b.manifest].due) })
	return append(urgent, due...)
}

// untilFirstCheck counts the answers to this node's copying of a checkpoint as a check, unless a node has started since.
func (r *repair) untilFirstCheck(g group) time.Duration {
	if r.s.index.copiedAfter(g.manifest) == r.starts.Load() {
		return checkEvery
	}
	return firstCheckAfter
}

// publish tells other goroutines how many rows have too few live copies, and why a repair fails.
func (r *repair) publish(groups []group, view clusterView) {
	var short int64
	var trouble error
	for _, g := range groups {
		v := r.visits[g.manifest]
		for _, row := range g.rows {
			live := view.live(row.Nodes)
			if len(live) < view.wanted() || v.isShort {
				short++
			}
			// An error from before the latest copy may have passed: its checkpoint waits behind all others that lack one.
			if len(live) > 0 && !view.isSettled(live) && v.copiedBefore == r.copied.Load() {
				trouble = cmp.Or(trouble, v.err)
			}
		}
	}
	r.s.unreplicated.Store(short)
	r.trouble.Store(&trouble)
}

// RepairTrouble says why this node fails to make a copy that a checkpoint needs, or is nil. It doesn't block.
func (s *Store) RepairTrouble() error {
	if s.repair == nil {
		return nil
	}
	if trouble := s.repair.trouble.Load(); trouble != nil {
		return *trouble
	}
	return nil
}

// awaitRound returns when the round that is under way has ended, or ctx has.
func (r *repair) awaitRound(ctx context.Context) {
	if r.visiting.take(ctx) == nil {
		r.visiting.release()
	}
}

// visit asks who has a checkpoint, makes the copies that are missing, and records the result.
func (r *repair) visit(ctx context.Context, g group, view clusterView, now time.Time) {
	v := r.visits[g.manifest]
	c := r.s.survey(ctx, g, view)
	if !v.failingSince.IsZero() && now.Sub(v.failingSince) >= absenceGrace {
		c.distrustSilent()
	}
	holders := len(c.holders)
	copyErr := c.complete(ctx)
	if copyErr == nil && len(c.holders) > holders {
		r.copied.Add(1)
		r.trouble.Store(nil)
	}
	c.releaseDrained()
	v.isShort, v.err = len(c.holders) < view.wanted(), nil
	if c.isNowhere(copyErr) {
		r.s.recordLoss(ctx, g, copyErr)
		v.due, v.failingSince = now.Add(retryAfter), firstTime(v.failingSince, now)
		return
	}
	err := errors.Join(copyErr, c.record(ctx, slices.Concat(c.holders, c.unsure)))
	if err == nil && view.isSettled(c.holders) {
		v.due, v.failingSince = now.Add(checkEvery), time.Time{}
		return
	}
	if ctx.Err() == nil && r.s.isNamedBy(g) {
		v.err, v.copiedBefore = err, r.copied.Load()
	}
	if v.err != nil && v.failingSince.IsZero() {
		r.s.log.Warn("the memory of a session lacks a copy", "session", g.rows[0].Session, "error", err)
	}
	v.due, v.failingSince = now.Add(retryAfter), firstTime(v.failingSince, now)
}

// inParallel calls do for each group, repairWorkers at a time, until ctx ends.
func inParallel(ctx context.Context, groups []group, do func(group)) {
	var working sync.WaitGroup
	defer working.Wait()
	workers := make(slots, repairWorkers)
	for _, g := range groups {
		if ctx.Err() != nil || workers.take(ctx) != nil {
			return
		}
		working.Go(func() {
			defer workers.release()
			do(g)
		})
	}
}

// firstTime returns since, or now if since isn't set.
func firstTime(since, now time.Time) time.Time {
	if since.IsZero() {
		return now
	}
	return since
}
