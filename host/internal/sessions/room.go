package sessions

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// roomCheck is how a move finds out whether the next owner has room for the session's checkpoint. A session on a
// node without room gets no further checkpoint, and so can't leave that node again.
type roomCheck int

// The checks.
const (
	sendCheckpoint roomCheck = iota // the checkpoint takes its room before the move, so later moves can't count on the same room
	askForRoom                      // no chunk is sent, since a node that stops has little time
	ignoreRoom
)

// checkRoom fails with disk_full if node has no room for the checkpoint of a sealed session, and fails when ctx ends.
// No other failure holds a move up, since the next owner fetches what it lacks when the session wakes.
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
	case err == nil, errdefs.ReasonOf(err) == errdefs.DiskFull:
		return err
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, "while the session's checkpoint was sent to the other node")
	}
	k.log.Warn("a session moves to a node that may have no room for its memory", "session", id, "error", err)
	return nil
}
