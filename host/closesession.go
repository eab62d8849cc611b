package host

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CloseSession ends a session once the calls that came before have ended; its id may be
// used again. It's no error if there is no such session, or it has expired. It blocks for
// at most queue_timeout. Among several nodes it also waits while the session has no owner,
// until the deadline of ctx, or without one for call_timeout.
//
// A host tool that runs for one of the session's own calls can't wait for that call. Given such
// a tool's ctx, CloseSession returns at once, and the session ends after the call.
//
// The sessions that MCP clients have under the same name in other pools end too.
func (h *Host) CloseSession(ctx context.Context, id driver.SessionID) error {
	return h.withCompanions(ctx, id, h.closeSession)
}

// withCompanions ends a session, and then its companions, so that the next user of its id finds no state.
func (h *Host) withCompanions(ctx context.Context, id driver.SessionID, end func(context.Context, driver.SessionID) error) error {
	err := end(ctx, id)
	if err != nil && !errors.Is(err, errdefs.ErrNotFound) {
		return err
	}
	for _, name := range h.companionPools() {
		companion := driver.SessionID(toolhints.CompanionOf(string(id), name))
		if record, missing := h.cfg.Registry.Session(ctx, companion); missing == nil && record.Pool == name {
			err = cmp.Or(err, end(ctx, companion))
		}
	}
	return err
}

// companionPools lists the pools of all nodes, unless there is only one.
func (h *Host) companionPools() []string {
	pools := h.pools.Names()
	for _, t := range h.catalog.All() {
		if t.Pool != "" && !slices.Contains(pools, t.Pool) {
			pools = append(pools, t.Pool)
		}
	}
	if len(pools) < 2 {
		return nil
	}
	return pools
}

func (h *Host) closeSession(ctx context.Context, id driver.SessionID) error {
	end := ownerRequest{session: id, here: h.sessions.End}
	if h.routes != nil {
		end.there = h.routes.peers.CloseSession
	}
	if !pool.LineageOf(ctx).Has(id) {
		return h.endSession(ctx, end)
	}
	return h.endLater(ctx, id, func(ctx context.Context) error {
		for {
			err := h.endSession(ctx, end)
			if !stillBusy(err) || !h.life.Sleep(ctx, lookupPauseMax) {
				return err
			}
		}
	})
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
// returns at once.
func (h *Host) TerminateSession(ctx context.Context, id driver.SessionID) error {
	return h.withCompanions(ctx, id, h.terminateSession)
}

func (h *Host) terminateSession(ctx context.Context, id driver.SessionID) error {
	end := ownerRequest{session: id, here: h.sessions.EndWithCalls, isForced: true}
	if h.routes != nil {
		end.there = h.routes.peers.TerminateSession
	}
	if pool.LineageOf(ctx).Has(id) {
		return h.endLater(ctx, id, func(ctx context.Context) error { return h.endSession(ctx, end) })
	}
	return h.endSession(ctx, end)
}

// endLater runs end in the background, for a caller that the session waits for.
func (h *Host) endLater(ctx context.Context, id driver.SessionID, end func(ctx context.Context) error) error {
	detached := pool.WithLineage(context.WithoutCancel(ctx), nil)
	started := h.life.Background(func() {
		if err := end(detached); err != nil {
			h.log.Warn("a session that was closed by its own call goes on", "session", id, "error", err)
		}
	})
	if !started {
		return driver.Draining()
	}
	return nil
}

// endSession ends a session on this node, or on the node that owns it.
func (h *Host) endSession(ctx context.Context, end ownerRequest) error {
	ctx, cancel := h.sessions.WithCallTimeout(ctx)
	defer cancel()
	return h.endJobs(ctx, end.session, h.askOwner(ctx, end))
}

// askOwner has the session's owner do a request, and follows the session if it moves meanwhile.
func (h *Host) askOwner(ctx context.Context, q ownerRequest) error {
	id := q.session
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	if h.routes == nil {
		return h.sessions.At(q.here(ctx, id), id)
	}
	try := func() (string, error) { return h.routes.tryAtOwner(ctx, q) }
	return h.sessions.At(h.routes.search(ctx, id, new(tries), try, unlessOwnerChanged), id)
}
