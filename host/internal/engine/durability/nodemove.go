package durability

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// NodeMove describes the move of a session to another node.
type NodeMove struct {
	To           string // the id of the node that the session moves to
	Saved        []byte // what the save hook has just returned; nil: nothing
	NeedsAllKeys bool   // call the move off if the checkpoint lacks keys that couldn't be pickled
	RoomCheck    RoomCheck
}

// RoomCheck says how a move checks that the next owner has room for the session's checkpoint. Without room there, the
// session would get no further checkpoint.
type RoomCheck int

// The values of RoomCheck.
const (
	SendCheckpoint    RoomCheck = iota // send the checkpoint first, so that it takes up its room before later moves check
	RequireCheckpoint                  // send the checkpoint first, and call the move off unless it has arrived
	AskForRoom                         // only ask whether there's room, since a node that is stopping has little time
	IgnoreRoom
)

// SealForNode records a checkpoint with all of a session's memory, and checks that the node m.To has room for it. The
// caller holds the session's turn exclusively. After an error the session must stay on this node, where its next call
// continues with the existing dict.
func (k *Keeper) SealForNode(ctx context.Context, s Session, m NodeMove) error {
	if err := k.seal(ctx, s, m.Saved, m.To); err != nil {
		return err
	}
	if m.NeedsAllKeys {
		if err := k.checkKeys(s); err != nil {
			return err
		}
	}
	return k.checkRoom(ctx, s.ID(), m.To, m.RoomCheck)
}

// checkRoom returns disk_full if node has no room for the checkpoint of a sealed session, and an error if ctx ends. It
// returns other failures of the check only with RequireCheckpoint. Otherwise it just logs them, since node fetches any
// missing data when the session wakes there.
func (k *Keeper) checkRoom(ctx context.Context, id driver.SessionID, node string, how RoomCheck) error {
	if k.store == nil || how == IgnoreRoom {
		return nil
	}
	row, _ := k.records.Row(id)
	if row.Manifest.IsZero() || slices.Contains(row.Nodes, node) {
		return nil
	}
	check := k.store.Send
	if how == AskForRoom {
		check = k.store.CheckRoom
	}
	err := check(ctx, row, node)
	switch {
	case err == nil, errdefs.ReasonOf(err) == errdefs.DiskFull, how == RequireCheckpoint:
		return err
	case ctx.Err() != nil:
		return errdefs.Ended(ctx, "while the session's checkpoint was sent to the other node")
	}
	k.log.Warn("a session moves to a node that may have no room for its memory", "session", id, "error", err)
	return nil
}
