package memorystore

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// lastCheckpointsWait bounds AwaitLastCheckpoints, since a session that is in use always has unsaved calls.
	lastCheckpointsWait = 5 * time.Second
	// lastCheckpointsPause is the time between two of its looks.
	lastCheckpointsPause = 50 * time.Millisecond
)

// IsMajorityEnding implements [checkpoint.Store].
func (s *Store) IsMajorityEnding() bool {
	return s.peers != nil && lacksMajority(s.peers.Members(), "")
}

// AwaitLastCheckpoints keeps a node that stops in its cluster while other nodes have sessions that are awake, if no majority is left
// without this node. They couldn't record a checkpoint afterwards. It's called once this node's engine has ended. yetToSave lists
// further nodes to wait for, whose sessions have no memory yet.
func (s *Store) AwaitLastCheckpoints(ctx context.Context, yetToSave func(context.Context) map[string]bool) {
	ctx, cancel := context.WithTimeout(ctx, lastCheckpointsWait)
	defer cancel()
	for s.isNeededForCheckpoints(ctx, yetToSave) && s.cfg.Registry.Consistent(ctx) == nil {
		if !sleep.For(ctx, lastCheckpointsPause) {
			return
		}
	}
}

func (s *Store) isNeededForCheckpoints(ctx context.Context, yetToSave func(context.Context) map[string]bool) bool {
	if s.peers == nil {
		return false
	}
	self, members := s.peers.ID(), s.peers.Members()
	if !lacksMajority(members, self) {
		return false
	}
	others := slices.DeleteFunc(members, func(m Member) bool { return m.ID == self || m.State == Down })
	saving := yetToSave(ctx)
	if slices.ContainsFunc(others, func(m Member) bool { return saving[m.ID] }) {
		return true
	}
	return slices.ContainsFunc(s.cfg.Registry.Rows(), func(row checkpoint.Row) bool {
		isAwake := row.Worker != "" && row.Worker == row.Home // Its resources may write at their end.
		return (isAwake || (!row.Asleep && !row.Sync)) && hasNode(others, row.Owner)
	})
}

// lacksMajority reports whether at most half of the voters among several members are up or about to be back, apart from the node without.
func lacksMajority(members []Member, without string) bool {
	voters, up := 0, 0
	for _, m := range members {
		if !m.IsVoter {
			continue
		}
		voters++
		isParked := m.HasDrain && m.State != Down
		if (m.State == Up || m.IsPausing || isParked) && m.ID != without {
			up++
		}
	}
	return len(members) > 1 && voters > 0 && 2*up <= voters
}
