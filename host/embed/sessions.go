package embed

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// SessionStatus is the state of a session.
type SessionStatus struct {
	ID, Pool  string
	Node      string // the node that owns it
	Home      string // the worker that holds what it keeps in memory; empty: none
	Metadata  map[string]string
	OpenedAt  time.Time
	TTL       time.Duration // after its last use; zero: it never expires
	ExpiresAt time.Time     // unless it's used before; zero: never, or only another node knows
}

// Sessions lists the sessions of a pool, sorted by id; those of all pools if pool is
// empty.
func (h *Host) Sessions(ctx context.Context, pool string) ([]SessionStatus, error) {
	all, err := h.assembled.Sessions(ctx, pool)
	return convert(all, func(s host.SessionStatus) SessionStatus {
		return SessionStatus{
			ID: string(s.ID), Pool: s.Pool, Node: s.Node, Home: string(s.Home), Metadata: s.Metadata, OpenedAt: s.OpenedAt, TTL: s.TTL, ExpiresAt: s.ExpiresAt,
		}
	}), err
}

// CloseSession ends a session once its calls have ended, and lets its worker forget it. It
// returns no error for a session that doesn't exist. It blocks for at most queue_timeout.
//
// A host tool that one of the session's own calls has called can close the session too:
// then CloseSession returns at once, and the session ends after that call.
func (h *Host) CloseSession(ctx context.Context, id string) error {
	return h.assembled.CloseSession(ctx, id)
}

// CloseIdleSession ends a session that has had no call for the time idle, and reports whether it has ended. No call
// gets in between the check and the end. It blocks as CloseSession does.
func (h *Host) CloseIdleSession(ctx context.Context, id string, idle time.Duration) (hasEnded bool, _ error) {
	return h.assembled.CloseIdleSession(ctx, id, idle)
}

// TerminateSession ends a session and cancels its calls, those that wait and those that
// run. It returns when they have stopped. A worker whose tool doesn't stop is replaced. If
// ctx ends first, the session ends all the same.
func (h *Host) TerminateSession(ctx context.Context, id string) error {
	return h.assembled.TerminateSession(ctx, id)
}

// CopySession opens the session to as a copy of the session from, as snakepit.CopySession says.
func (h *Host) CopySession(ctx context.Context, from, to string) error {
	return h.assembled.CopySession(ctx, from, to)
}

// MoveSession moves a session to the node with this id, with its state and what its
// adapter saves. It waits for the session's running calls; ctx bounds that. It returns
// the node that had the session, which is the same one if there was nothing to move.
// Errors: conflict for a host that isn't a node of a cluster; session_not_found; no_quorum; pool_not_found,
// session_quota and host_unreachable if that node can't take the session.
func (h *Host) MoveSession(ctx context.Context, id, node string) (from string, err error) {
	return h.assembled.MoveSession(ctx, driver.SessionID(id), node)
}

// EraseSessions closes sessions, and deletes their jobs, results and records. It blocks until no live node's data directory has
// their bytes, for five minutes unless ctx has a deadline. It returns the names of the nodes that are down, and erase them when
// they are back. A session may be closed already. Logs and earlier backups stay. After an error it's safe to repeat the call.
func (h *Host) EraseSessions(ctx context.Context, ids ...string) (pendingNodes []string, _ error) {
	return h.assembled.EraseSessions(ctx, ids...)
}

// MoveSessionToPool gives a session to another pool, with its state, its memory and its hooks' data. It returns the pool that had
// the session, which needn't exist any more. It blocks while the session's earlier calls run, and while a worker with the other pool's
// code tries to load the memory. Without a deadline in ctx, call_timeout bounds that.
//
// Errors: session_not_found; pool_not_found if the session's node lacks the pool; conflict if the pool can't load the memory, or
// the session has stored jobs; version_mismatch while a node runs an earlier version. After an error with may_have_run, call it again.
func (h *Host) MoveSessionToPool(ctx context.Context, id, pool string) (from string, err error) {
	return h.assembled.MoveSessionToPool(ctx, id, pool)
}
