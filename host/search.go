package host

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// lookupPauseFirst and lookupPauseMax are the first and the longest pause before a call
// looks again for the node that it belongs to.
const (
	lookupPauseFirst = 10 * time.Millisecond
	lookupPauseMax   = 100 * time.Millisecond
	// answerMargin is how long before its deadline a call is given up that no node has
	// taken. The caller, on another node perhaps, then still learns that the call hasn't
	// run, and why.
	answerMargin = 25 * time.Millisecond
)

// search is the one loop that finds the node for a request: a call, or the end, copy or move of a session.
//
// try offers the request to the node that should have it now, and names that node; empty: this one. After a refusal,
// giveUp returns the request's error, or nil for another try. id is empty for a call without a session.
func (r *routes) search(ctx context.Context, id driver.SessionID, t *tries, try func() (node string, err error), giveUp func(node string, err error) error) error {
	for {
		node, err := try()
		if err == nil || errors.Is(err, calls.ErrCutOff) { // No failover ends the wait for a node that is up.
			return err
		}
		if final := giveUp(node, err); final != nil {
			return final
		}
		if !r.pause(ctx, t) {
			return r.noNodeError(ctx, id, node, err)
		}
	}
}

// ownerRequest is something that only the owner of a session can do.
type ownerRequest struct {
	session driver.SessionID
	here    func(ctx context.Context, id driver.SessionID) error
	there   func(ctx context.Context, node string, id driver.SessionID) error
	// isForced says that it doesn't wait for the session's first owner.
	isForced bool
}

// tryAtOwner has the present owner do a request. This node does it for a session that the registry doesn't know,
// since the table may have that session.
func (r *routes) tryAtOwner(ctx context.Context, q ownerRequest) (node string, err error) {
	owner, _, unknown := r.owners.Owner(ctx, q.session)
	if err := r.host.sessions.RefuseOwnerless(ctx, q.session, owner); err != nil && !q.isForced {
		return "", err
	}
	ownership := r.owners.OfSession(ctx, q.session, owner)
	switch {
	case unknown != nil, ownership == sessions.OwnedHere:
		return "", q.here(ctx, q.session)
	case ownership == sessions.OwnedElsewhere:
		return owner.Node, located(q.there(ctx, owner.Node, q.session), owner.Node)
	}
	return "", ownership.Refuse(q.session, owner)
}

// unlessOwnerChanged is a giveUp for search.
func unlessOwnerChanged(node string, err error) error {
	if shouldLookAgain(node, err) {
		return nil
	}
	return err
}

// shouldLookAgain reports whether a node has refused a request because the owner has changed, or
// because that node drains. The draining of this node, whose name is empty here, doesn't count.
// A host that shuts down passes no new calls on, or its shutdown wouldn't end.
func shouldLookAgain(node string, err error) bool {
	if calls.OwnerChanged(err) {
		return true
	}
	return node != "" && errdefs.ReasonOf(err) == errdefs.Draining
}

// pause waits a little, or until this node's sessions have changed. It returns false when
// there's no time left for another search.
func (r *routes) pause(ctx context.Context, t *tries) bool {
	d := min(lookupPauseFirst<<min(t.lookups, 8), lookupPauseMax)
	if end, ok := ctx.Deadline(); ok {
		d = min(d, time.Until(end)-answerMargin)
	}
	if d <= 0 {
		return false
	}
	t.lookups++
	t.offers = 0
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-r.ownersChanged.Next():
		return true
	case <-ctx.Done():
	case <-r.host.life.Stopping():
	}
	return false
}

// wake makes all calls that wait for an owner look again.
func (r *routes) wake() {
	if r != nil {
		r.ownersChanged.Fire()
	}
}

// noNodeError is the error of a call whose time was over before a node took it. Its last
// attempt went to node, and failed with last.
func (r *routes) noNodeError(ctx context.Context, id driver.SessionID, node string, last error) error {
	if ctx.Err() == nil && pool.IsDone(r.host.life.Stopping()) {
		return driver.Draining()
	}
	doing := "while no node took the call"
	if id != "" {
		doing = "while no node answered for the call's session"
	}
	e := errdefs.New(errdefs.Deadline, "the deadline was near %s", doing)
	if ctx.Err() != nil {
		e = errdefs.Ended(ctx, doing)
	}
	if errdefs.Of(last).IsPrivate() { // A hint has no private text.
		return errdefs.New(e.Reason, "%v: %v", errdefs.MessageOf(e), last).Because(e)
	}
	e.Hint = errdefs.Of(last).Error()
	if node != "" && id != "" && errdefs.ReasonOf(last) == errdefs.HostUnreachable {
		e.Hint += "; a lost node's session waits until another node has room for it (max_sessions, max_session_workers)"
	}
	if node == "" && errdefs.ReasonOf(last) == errdefs.Fenced {
		e.Reason = errdefs.NoQuorum
		e.Hint = "the session goes on once this node reaches a majority of the others again, or they have moved it"
	}
	return e
}
