package driver

import (
	"errors"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// SessionNotFound is the error of a registry for a session that it doesn't have.
func SessionNotFound(id SessionID) error {
	return errdefs.New(errdefs.SessionNotFound, "no session %q", names.Cut(string(id)))
}

// SessionExpired is the error of a registry for a session whose time to live has passed.
func SessionExpired(id SessionID) error {
	e := errdefs.New(errdefs.SessionExpired, "session %q was unused for longer than its time to live", names.Cut(string(id)))
	e.Hint = "go on under a new id; with expired_sessions: reopen, a call without MustExist opens a new session under this one"
	return e
}

// SessionQuota refuses a session beyond the limit.
func SessionQuota(limit int) error {
	e := errdefs.New(errdefs.SessionQuota, "%d sessions are open already", limit)
	e.Hint = "close some, as with `snakepit sessions close --idle 30d` or by setting session_ttl, or raise max_sessions"
	return e
}

// ErrOwnedElsewhere marks the errors of calls that only another node can run.
var ErrOwnedElsewhere = errors.New("another node owns it")

// SessionMoved is the error of a call whose session has moved to another node meanwhile.
func SessionMoved(id SessionID) error {
	e := errdefs.Wrap(errdefs.SessionMoved, ErrOwnedElsewhere, "session %q isn't this node's any more", names.Cut(string(id)))
	e.Hint = "call again: its owner answers"
	return e
}

// NoLease is the error of a session's call on a node whose lease has ended. Other nodes may
// own the session by now.
func NoLease() *errdefs.Error {
	e := errdefs.New(errdefs.Fenced, "this node has no lease, and so serves no sessions")
	e.Hint = "call another node; this one gets a lease once it reaches a leader"
	return e
}

// SessionWorkerUnavailable refuses a call of a strict session whose home is gone.
func SessionWorkerUnavailable(id SessionID) error {
	e := errdefs.New(errdefs.SessionWorkerUnavailable, "the worker that session %q is bound to is gone, and what it held in memory with it", names.Cut(string(id)))
	e.Hint = "close the session, or go on under a new id"
	return e
}

// SessionNeverMoves refuses to move a session of availability local.
func SessionNeverMoves() error {
	e := errdefs.New(errdefs.Conflict, "the session never leaves its node")
	e.Hint = "it was opened with availability local"
	return e
}

// Draining refuses calls while the host shuts down.
func Draining() *errdefs.Error {
	e := errdefs.New(errdefs.Draining, "the host is shutting down")
	e.Hint = "try another host, or this one when it's back"
	return e
}

// EpochFenced refuses a write under the epoch want, since the session has the epoch is.
func EpochFenced(id SessionID, is, want uint64) error {
	return errdefs.New(errdefs.Fenced, "session %q is at epoch %d, not %d", names.Cut(string(id)), is, want)
}
