package memorystore

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// recordLoss notes in a group's rows that no node has their checkpoint, so that each node's status shows it.
// It logs the loss once.
func (s *Store) recordLoss(ctx context.Context, g group, cause error) {
	if !slices.ContainsFunc(g.rows, func(row *checkpoint.Row) bool { return !isRecordedAsLost(row) }) {
		return
	}
	if err := s.recordNodes(ctx, g, []string{checkpoint.NoNode}); err != nil {
		s.log.Debug("the loss of a checkpoint isn't recorded yet", "error", err)
	}
	if ctx.Err() == nil && s.isNamedBy(g) {
		s.log.Error("no node has the checkpoint of a session's memory; restore the session from a backup, or close it",
			"session", g.rows[0].Session, "sessions", len(g.rows), "error", cause)
	}
}

func isRecordedAsLost(row *checkpoint.Row) bool { return slices.Contains(row.Nodes, checkpoint.NoNode) }

// keepCheckingAlone does the checks of repair while the host has no other nodes, until ctx ends. Between
// two checks of all rows it looks only at those whose checkpoint was lost.
func (s *Store) keepCheckingAlone(ctx context.Context) {
	everyRow := func(*checkpoint.Row) bool { return true }
	for sleep.For(ctx, firstCheckAfter) {
		hasLoss := s.checkAlone(ctx, everyRow)
		if !hasLoss && !isClosed(s.opened) { // An unused store has no further timer.
			select {
			case <-s.opened:
			case <-ctx.Done():
			}
			continue
		}
		left := checkEvery - firstCheckAfter
		for ; hasLoss && left > 0 && sleep.For(ctx, retryAfter); left -= retryAfter {
			hasLoss = s.checkAlone(ctx, isRecordedAsLost)
		}
		sleep.For(ctx, left)
	}
}

// checkAlone records which of the wanted rows have lost their checkpoint, or have it again. It reports whether
// any is lost.
func (s *Store) checkAlone(ctx context.Context, isWanted func(*checkpoint.Row) bool) (hasLoss bool) {
	var self []string
	if s.peers != nil {
		members := s.peers.Members()
		if len(members) != 1 || members[0].ID != s.peers.ID() {
			return false
		}
		self = []string{s.peers.ID()}
	}
	for _, g := range groupRows(s.cfg.Registry.Rows(), isWanted) {
		if ctx.Err() != nil {
			break
		}
		isComplete, err := s.has(g.manifest)
		switch {
		case err != nil: // A read of the checkpoint reports it.
		case !isComplete:
			s.recordLoss(ctx, g, errdefs.New(errdefs.NotFound, "files of checkpoint %s are missing or damaged in %s", g.manifest, s.cfg.Dir))
			hasLoss = true
		case slices.ContainsFunc(g.rows, isRecordedAsLost):
			if err := s.recordNodes(ctx, g, self); err != nil {
				hasLoss = true // The next check tries the write again.
			}
		}
	}
	return hasLoss
}
