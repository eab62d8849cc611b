package memorystore

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// surplusEvery is the time between two looks for surplus copies. A copy is removed at the second look after its
// last use, so a repair that has just sent it has this long to record it.
const surplusEvery = time.Minute

// removeSurplus removes this node's copies of the checkpoints that other nodes are recorded for, and have.
func (s *Store) removeSurplus(ctx context.Context) {
	if len(s.surplus()) == 0 || s.catchUp(ctx, consistentWait) != nil {
		return
	}
	view := s.view()
	began := time.Now()
	inParallel(ctx, s.surplus(), func(g group) {
		if time.Since(began) < roundLength {
			s.removeCopy(ctx, g, view)
		}
	})
	s.noteChange() // the collector removes the chunks
}

// surplus lists the checkpoints on this node that only rows of other owners and other nodes name.
func (s *Store) surplus() []group {
	if s.index.usage().Checkpoints == 0 {
		return nil
	}
	self := s.peers.ID()
	groups := groupRows(s.cfg.Registry.Rows(), func(row *checkpoint.Row) bool {
		_, isHere := s.index.originOf(row.Manifest)
		return isHere
	})
	isNeededHere := func(row *checkpoint.Row) bool { return row.Owner == self || slices.Contains(row.Nodes, self) }
	return slices.DeleteFunc(groups, func(g group) bool { return slices.ContainsFunc(g.rows, isNeededHere) })
}

// removeCopy removes this node's copy if enough recorded nodes have theirs. It withdraws the copy before it asks
// them. So of all nodes that remove a copy, the last to withdraw has counted only on nodes that keep theirs.
func (s *Store) removeCopy(ctx context.Context, g group, view clusterView) {
	if !s.index.withdraw(g.manifest) {
		return
	}
	defer s.index.reinstate(g.manifest)
	others := slices.DeleteFunc(s.survey(ctx, g, view).holders, func(m Member) bool { return m.ID == view.self || m.State != Up })
	if !view.isEnough(others) {
		return
	}
	if err := s.index.removeManifestsFrom(withdrawn, g.manifest); err != nil {
		s.log.Warn("a surplus copy of a checkpoint can't be removed", "error", err)
	}
}
