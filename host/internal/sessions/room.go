package sessions

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/balance"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// roomCheck is how a move finds out whether the next owner has room for the session's checkpoint. A session on a
// node without room gets no further checkpoint.
type roomCheck int

// The checks.
const (
	sendCheckpoint    roomCheck = iota // the checkpoint takes its room before the move, so later moves can't count on the same room
	requireCheckpoint                  // the same, and the session stays unless the checkpoint has arrived
	askForRoom                         // no chunk is sent, since a node that stops has little time
	ignoreRoom
)

// checkRoom fails with disk_full if node has no room for the checkpoint of a sealed session, and fails when ctx ends.
// Other failures count only with requireCheckpoint, since the next owner fetches what it lacks when the session wakes.
func (k *Keeper) checkRoom(ctx context.Context, id driver.SessionID, node string, how roomCheck) error {
	if k.records == nil || k.store == nil || how == ignoreRoom {
		return nil
	}
	row, _ := k.records.Row(id)
	if row.Manifest.IsZero() || slices.Contains(row.Nodes, node) {
		return nil
	}
	check := k.store.Send
	if how == askForRoom {
		check = k.store.CheckRoom
	}
	err := check(ctx, row, node)
	switch {
	case err == nil, errdefs.ReasonOf(err) == errdefs.DiskFull, how == requireCheckpoint:
		return err
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, "while the session's checkpoint was sent to the other node")
	}
	k.log.Warn("a session moves to a node that may have no room for its memory", "session", id, "error", err)
	return nil
}

// mayBeOfStore reports whether a checkpoint may have failed because a disk is full, or refuses to write.
func mayBeOfStore(err error) bool {
	reason := errdefs.ReasonOf(err)
	return err != nil && (reason == errdefs.DiskFull || reason == errdefs.Internal)
}

// HasFullStore reports whether a node, which may be this one, has no room for checkpoints. It reads memory alone.
func (l *Lifecycle) HasFullStore(node string) bool {
	return l.can.Stores != nil && l.can.Stores.HasFullStore(node)
}

// WithRoom returns the offers of the nodes that have room for checkpoints.
func (l *Lifecycle) WithRoom(offers []driver.NodeTool) []driver.NodeTool {
	return slices.DeleteFunc(slices.Clone(offers), func(t driver.NodeTool) bool { return l.HasFullStore(t.Node) })
}

// PreferRoom returns those of the offers that should get a call which has no session, or opens one. A new session
// goes to a node with room for checkpoints, if there is one.
func (l *Lifecycle) PreferRoom(r *driver.Request, offers []driver.NodeTool) []driver.NodeTool {
	if r.Session == "" {
		return offers
	}
	if roomy := l.WithRoom(offers); len(roomy) > 0 {
		return roomy
	}
	return offers
}

// UsableRoom returns the nodes' room for sessions, which is zero on a node without room for checkpoints.
func (l *Lifecycle) UsableRoom(nodes []balance.NodeRoom) []balance.NodeRoom {
	usable := slices.Clone(nodes)
	for i, n := range nodes {
		if !l.HasFullStore(n.Node) {
			continue
		}
		usable[i].Pools = map[string]uint32{}
		for pool := range n.Pools {
			usable[i].Pools[pool] = 0
		}
	}
	return usable
}
