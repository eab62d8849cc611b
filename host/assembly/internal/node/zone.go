package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

// recordRetry is the time between two attempts at a write to this node's records.
const recordRetry = time.Second

// publishZone tells the cluster this node's zone, and removes the records of nodes that have left. It tries until ctx ends, since
// the registry may take no write yet.
func (n *Node) publishZone(ctx context.Context) {
	select {
	case <-n.registry().Ready():
	case <-ctx.Done():
		return
	}
	for {
		err := errors.Join(n.writeZone(ctx), n.pruneRecords(ctx, replicated.Zones), n.pruneRecords(ctx, replicated.Drains))
		if err == nil || !sleep.For(ctx, recordRetry) {
			return
		}
		n.cfg.Logger.Debug("this node's zone isn't recorded yet", "error", err)
	}
}

func (n *Node) writeZone(ctx context.Context) error {
	records, id := n.registry().Records(), n.registry().ID()
	if replicated.ZoneOf(records, id) == n.cfg.Knobs.Zone {
		return nil
	}
	_, err := records.Put(ctx, replicated.Zones, id, []byte(n.cfg.Knobs.Zone), replicated.AnyVersion)
	return err
}

// pruneRecords reads the records before the members, so that it sees the node of each record.
func (n *Node) pruneRecords(ctx context.Context, table string) error {
	records := n.registry().Records()
	for _, r := range records.List(table) {
		if n.hasMember(r.Key) {
			continue
		}
		if err := records.Delete(ctx, table, r.Key, r.Version); err != nil {
			return err
		}
	}
	return nil
}

func (n *Node) hasMember(id string) bool {
	return slices.ContainsFunc(n.registry().Members(), func(m fsm.Member) bool { return m.ID == id && m.Status != fsm.StatusLeft })
}
