package host

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sessionEnd ends a session, on this node or on another.
type sessionEnd struct {
	here  func(ctx context.Context, id driver.SessionID) error
	there func(ctx context.Context, node string, id driver.SessionID) error

	isForced bool
}

// CloseSession ends a session once the calls that came before have ended; its id may be
// used again. It's no error if there is no such session, or it has expired. It blocks for
// at most queue_timeout. Among several nodes it also waits while the session has no owner,
// until the deadline of ctx, or without one for call_timeout.
//
// A host tool that runs for one of the session's own calls can't wait for that call. Given such
// a tool's ctx, CloseSession returns at once, and the session ends after the call.
func (h *Host) CloseSession(ctx context.Context, id driver.SessionID) error {
	end := sessionEnd{here: h.close}
	if h.routes != nil {
		end.there = h.routes.peers.CloseSession
	}
	if !pool.LineageOf(ctx).Has(id) {
		return h.endSession(ctx, id, end)
	}
	return h.endLater(ctx, id, func(ctx context.Context) error {
		for {
			err := h.endSession(ctx, id, end)
			if !stillBusy(err) || !h.sleep(ctx, lookupPauseMax) {
				return err
			}
		}
	})
}

// close ends a session of this node after its calls, also those of the last host.
func (h *Host) close(ctx context.Context, id driver.SessionID) error {
	if err := h.callIDs.AwaitJoined(ctx, id); err != nil {
		return err
	}
	return h.sessions.Close(ctx, id)
}

// stillBusy reports whether a session wasn't closed because its calls hadn't ended.
func stillBusy(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest won't pass by waiting
	case errdefs.QueueTimeout, errdefs.QueueFull, errdefs.Deadline:
		return true
	}
	return false
}

// TerminateSession ends a session at once, whatever its calls do: those that run are
// cancelled, and those that wait fail with cancelled. It returns when the running calls have
// stopped; a call that goes on beyond cancel_grace is killed with its worker. If ctx ends
// first, the session ends all the same. Called by one of the session's own calls, it
// returns at once. A node of an earlier version waits for the calls.
func (h *Host) TerminateSession(ctx context.Context, id driver.SessionID) error {
	end := sessionEnd{here: h.terminate, isForced: true}
	if h.routes != nil {
		end.there = h.routes.terminate
	}
	if pool.LineageOf(ctx).Has(id) {
		return h.endLater(ctx, id, func(ctx context.Context) error { return h.endSession(ctx, id, end) })
	}
	return h.endSession(ctx, id, end)
}

// terminate ends a session of this node with its calls. If ctx ends first, it goes on in the
// background: the session refuses its calls until it has ended.
func (h *Host) terminate(ctx context.Context, id driver.SessionID) error {
	ended := make(chan error, 1)
	if !h.background(func() { ended <- h.terminateToTheEnd(context.WithoutCancel(ctx), id) }) {
		return driver.Draining()
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the session's calls were stopped")
	}
}

func (h *Host) terminateToTheEnd(ctx context.Context, id driver.SessionID) error {
	for {
		bounded, cancel := context.WithTimeout(ctx, h.cfg.CallTimeout)
		err := h.callIDs.AwaitJoined(bounded, id)
		if err == nil {
			err = h.sessions.Terminate(bounded, id)
		}
		cancel()
		if errdefs.ReasonOf(err) != errdefs.Deadline || !h.sleep(ctx, lookupPauseMax) {
			return err
		}
	}
}

// endLater runs end in the background, for a caller that the session waits for.
func (h *Host) endLater(ctx context.Context, id driver.SessionID, end func(ctx context.Context) error) error {
	detached := pool.WithLineage(context.WithoutCancel(ctx), nil)
	started := h.background(func() {
		if err := end(detached); err != nil {
			h.log.Warn("a session that was closed by its own call goes on", "session", id, "error", err)
		}
	})
	if !started {
		return driver.Draining()
	}
	return nil
}

// CloseForwarded ends a session of this node on behalf of another node.
//
// Errors: session_moved when this node isn't its owner; fenced when it has no lease; those
// of CloseSession.
func (h *Host) CloseForwarded(ctx context.Context, id driver.SessionID) error {
	return h.endForwarded(ctx, id, h.close)
}

// TerminateForwarded is CloseForwarded for TerminateSession.
func (h *Host) TerminateForwarded(ctx context.Context, id driver.SessionID) error {
	return h.endForwarded(ctx, id, h.terminate)
}

func (h *Host) endForwarded(ctx context.Context, id driver.SessionID, end func(context.Context, driver.SessionID) error) error {
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	ctx, cancel := h.withCallTimeout(ctx)
	defer cancel()
	err := h.sessions.Admits(ctx, id, 0)
	if err == nil {
		err = end(ctx, id)
	}
	return h.atSession(err, id)
}

// endSession ends a session on this node, or on the node that owns it.
func (h *Host) endSession(ctx context.Context, id driver.SessionID, end sessionEnd) error {
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	ctx, cancel := h.withCallTimeout(ctx)
	defer cancel()
	if h.routes != nil {
		return h.atSession(h.routes.endSession(ctx, id, end), id)
	}
	return h.atSession(end.here(ctx, id), id)
}

// endSession ends a session on the node that owns it, and waits while there is no owner.
func (r *routes) endSession(ctx context.Context, id driver.SessionID, end sessionEnd) error {
	c := &Call{host: r.host, req: driver.Request{Session: id}}
	for {
		node, err := r.tryEnd(ctx, id, end)
		if err == nil || !shouldLookAgain(node, err) {
			return err
		}
		if !r.pause(ctx, c) {
			return r.noNodeError(ctx, c, node, err)
		}
	}
}

func (r *routes) tryEnd(ctx context.Context, id driver.SessionID, end sessionEnd) (node string, err error) {
	owner, _, err := r.owners.Owner(ctx, id)
	if err := r.refuseOwnerless(ctx, id, owner); err != nil && !end.isForced { // Its owner runs the close hook.
		return "", err
	}
	ownership := r.owners.OfSession(ctx, id, owner)
	switch {
	case err != nil, ownership == sessions.OwnedHere: // an unknown session may still be in the table
		return "", end.here(ctx, id)
	case ownership == sessions.OwnedElsewhere:
		err = end.there(ctx, owner.Node, id)
		return owner.Node, located(err, owner.Node)
	}
	return "", ownership.Refuse(id, owner)
}

// terminate ends a session of another node with its calls.
func (r *routes) terminate(ctx context.Context, node string, id driver.SessionID) error {
	if p, ok := r.peers.(driver.SessionTerminator); ok {
		return p.TerminateSession(ctx, node, id)
	}
	return errdefs.New(errdefs.Unimplemented, "sessions of other nodes can't be ended with their calls")
}
