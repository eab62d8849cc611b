package host

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// relocateWait bounds the search of a move by hand for the session's owner, while that changes.
const relocateWait = 2 * time.Second

// MoveSession has the owner of a session, whichever node that is, hand it over to another
// node, as [Peer.HandOverSession] does. It returns the former owner, which is the target node
// if the session was there already. ctx bounds how long the session's running calls may
// take to end, and how long other calls may keep its worker busy.
//
// Errors: no_quorum; session_not_found; session_expired; conflict for a local session, and for one whose
// save hook exceeds SaveTimeout or MaxSaved, without MoveWithoutSave;
// pool_not_found and session_quota when the other node can't take it; host_unreachable when
// its owner or the other node isn't reached; unimplemented on a host without other nodes;
// those of HandOverSession.
func (h *Host) MoveSession(ctx context.Context, id driver.SessionID, to balance.NodeRoom) (from driver.Owner, err error) {
	from, err = h.moveSession(ctx, id, to)
	return from, h.sessions.At(err, id)
}

// SessionOwner returns the owner of a session, after this node has caught up with the
// majority. On a host without other nodes it's the zero Owner. Errors: no_quorum;
// session_not_found; session_expired.
func (h *Host) SessionOwner(ctx context.Context, id driver.SessionID) (driver.Owner, error) {
	if err := h.sessions.AwaitCurrentRegistry(ctx); err != nil {
		return driver.Owner{}, err
	}
	record, err := h.cfg.Registry.Session(ctx, id)
	return record.Owner, err
}

func (h *Host) moveSession(ctx context.Context, id driver.SessionID, to balance.NodeRoom) (from driver.Owner, err error) {
	if h.routes == nil {
		return driver.Owner{}, errSingleNode()
	}
	if err := driver.ValidateSessionID(id); err != nil {
		return driver.Owner{}, err
	}
	if err := h.sessions.AwaitCurrentRegistry(ctx); err != nil {
		return driver.Owner{}, err
	}
	record, err := h.cfg.Registry.Session(ctx, id)
	if err != nil {
		return driver.Owner{}, err
	}
	if record.Owner.Node != to.Node {
		if err := to.Takes(record); err != nil {
			return record.Owner, err
		}
	}
	return h.routes.relocate(ctx, id, to.Owner)
}

// errSingleNode refuses a request that needs other nodes.
func errSingleNode() error {
	return errdefs.New(errdefs.Unimplemented, "this host has no other nodes")
}

// relocate has the session's owner move it, and looks for the owner again when that has
// changed meanwhile.
func (r *routes) relocate(ctx context.Context, id driver.SessionID, to driver.Owner) (from driver.Owner, err error) {
	until := time.Now().Add(relocateWait)
	try := func() (node string, err error) {
		from, err = r.tryRelocate(ctx, id, to)
		return from.Node, err
	}
	err = r.search(ctx, id, new(tries), try, func(_ string, err error) error {
		if errdefs.ReasonOf(err) != errdefs.SessionMoved || errdefs.MayHaveRun(err) || time.Now().After(until) {
			return err
		}
		return nil
	})
	return from, err
}

// tryRelocate has the present owner move the session.
func (r *routes) tryRelocate(ctx context.Context, id driver.SessionID, to driver.Owner) (from driver.Owner, err error) {
	from, _, err = r.owners.Find(ctx, id)
	if err == nil && from == (driver.Owner{}) { // the record is older than the cluster
		err = r.host.sessions.RefuseOwnerless(ctx, id, from)
		from, _ = r.owners.Self()
	}
	switch {
	case err != nil, from.Node == to.Node:
		return from, err
	case r.owners.OfSession(ctx, id, from) == sessions.OwnedElsewhere:
		err = r.peers.MoveSession(ctx, from.Node, id, to)
		return from, located(err, from.Node)
	}
	return from, r.host.peer.HandOverSession(sessions.ByHand(ctx), id, to)
}
