package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// HandOver moves every session that this node owns, except local ones, to another node that
// has room for it. A session moves once its running calls have ended, with what its worker
// saves of it. Calls that wait for their turn fail with session_moved.
//
// It returns how many sessions have moved and how many stay, for want of room or of a
// quorum; err says why. Only ctx bounds it. A move that is under way when ctx ends is
// completed.
func (h *Host) HandOver(ctx context.Context) (moved, left int, err error) {
	if h.routes == nil {
		return 0, 0, nil
	}
	return h.sessions.HandOverAll(ctx)
}

// HandOverSession moves one session to another node, as HandOver does. Errors:
// session_not_found; session_expired; session_moved and fenced when this node doesn't own
// it; conflict for a local session, and when to is this node; disk_full when that node has no
// room for the session's memory; host_unreachable, and those of OwnerRegistry.MoveSession.
func (h *Host) HandOverSession(ctx context.Context, id driver.SessionID, to driver.Owner) error {
	if h.routes == nil {
		return errSingleNode()
	}
	if self, _ := h.routes.owners.Self(); self.Node == to.Node {
		return h.sessions.At(errdefs.New(errdefs.Conflict, "the session is there already"), id)
	}
	return h.sessions.Move(ctx, id, to)
}

// TakeSaved keeps what another node's worker has saved of a session that is about to be
// moved here, for 15 s. Empty Saved removes what was kept. Errors:
// payload_too_large; queue_full.
func (h *Host) TakeSaved(s driver.SavedSession) error {
	if err := driver.ValidateSessionID(s.ID); err != nil {
		return err
	}
	return h.sessions.Keep(s)
}

// ExpectSession notes that another node is about to move a session here. For an hour, the session then wakes on
// this node, however many others the node has. It fails only for an invalid id.
func (h *Host) ExpectSession(id driver.SessionID) error {
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	h.sessions.Expect(id)
	return nil
}
