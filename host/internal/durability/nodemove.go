package durability

import (
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// NodeMove describes the move of a session to another node.
type NodeMove struct {
	To           string // the id of the next owner
	Saved        []byte // what the save hook has just returned; nil: nothing
	NeedsAllKeys bool   // the session stays if its checkpoint lacks keys that can't be pickled
	RoomCheck    RoomCheck
}

// RoomCheck says how a move checks that the next owner has room for the session's checkpoint. Without room there, the
// session would get no further checkpoint.
type RoomCheck int

// The checks.
const (
	SendCheckpoint    RoomCheck = iota // send the checkpoint before the move, so that later moves can't count on the same room
	RequireCheckpoint                  // send it, and call the move off unless it has arrived
	AskForRoom                         // only ask, since a node that stops has little time
	IgnoreRoom
)

// SealForNode records a checkpoint that has all of a session's memory, and checks that the next owner has room for it.
// The caller has the session's turn alone. After an error the session must stay, and its next call goes on with the dict.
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

// checkRoom fails with disk_full if node has no room for the checkpoint of a sealed session, and fails when ctx ends.
// Other failures count only with RequireCheckpoint, since the next owner fetches what it lacks when the session wakes.
func (k *Keeper) checkRoom(ctx context.Context, id driver.SessionID, node string, how RoomCheck) error {
	if k.records == nil || k.store == nil || how == IgnoreRoom {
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
