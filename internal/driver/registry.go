package driver

import (
	"context"
	"time"
)

// Registry is the record of sessions: in memory, on disk, or replicated. The engine asks it
// when a session is opened, moved or closed, never for a call of a session that it knows.
// drivertest.TestRegistry is its contract as a test.
type Registry interface {
	// OpenSession records a session. If there is a session of this id already, it returns
	// that session unchanged. An id whose session has expired may be opened again: that is a new
	// session, under a higher epoch and without the old state. It blocks until the record is
	// as durable as the registry makes it. Errors: session_quota; no_quorum; disk_full;
	// session_expired from a registry that can't open such an id again; invalid_arguments for
	// an id that isn't 1 to 256 bytes of UTF-8, and for an unknown affinity or availability.
	OpenSession(ctx context.Context, s Session) (Session, error)
	// Session returns one session. Errors: session_not_found; session_expired when it
	// expired not long ago, and its id wasn't opened since.
	Session(ctx context.Context, id SessionID) (Session, error)
	// BindSession gives the session a new home and a higher epoch. When the session's epoch
	// isn't from, it changes nothing and fails with conflict.
	BindSession(ctx context.Context, id SessionID, home WorkerID, from uint64) (Session, error)
	// CloseSession forgets a session. expired says that its time to live had passed: later
	// readers then get session_expired instead of session_not_found. It's no error if there
	// is no such session.
	CloseSession(ctx context.Context, id SessionID, expired bool) error
	// Sessions returns all sessions, sorted by id. A node that has found no majority since
	// it started fails with no_quorum.
	Sessions(ctx context.Context) ([]Session, error)
}

// Session is a caller's named state, tied to a worker.
type Session struct {
	ID       SessionID
	Pool     string
	Home     WorkerID      // the worker that holds what the session keeps in memory; empty: none yet
	Owner    Owner         // the node that runs its calls; zero on a host without other nodes
	Epoch    uint64        // grows with each change of home or owner
	TTL      time.Duration // after its last use; zero: it never expires
	Metadata map[string]string
	OpenedAt time.Time // for display only
	// Affinity says what happens to its calls when the home is busy or gone; empty: hint.
	Affinity   Affinity
	Concurrent bool // its calls don't wait for each other
	// Availability says what happens to it when its node can't be reached; empty: strict.
	Availability Availability
	// FormerPools are the last pools that had it before Pool, the oldest first. The slice is never changed in place.
	FormerPools []string
}

// SessionUse is how a session is used, as only the node that owns it knows.
type SessionUse struct {
	UsedAt    time.Time // when a call of it ended last, or the node got it; now, while one runs
	ExpiresAt time.Time // when it expires unless it's used before; zero: never
	Running   int       // number of its calls that are on a worker
	Waiting   int       // number of its calls that wait, for their turn or for a worker
}
