package driver

import "context"

// Owner is one start of a node, as a registry of several nodes knows it. It owns sessions
// until its lease has ended.
type Owner struct {
	Node        string // the node's id
	Incarnation uint64 // grows with each registration of the node
}

// An OwnerRegistry is a [Registry] of several nodes, each of which owns sessions. With such
// a registry, the engine sends a call to its session's owner. Self and Owner read memory alone, so that
// each call may ask them.
type OwnerRegistry interface {
	// Self is this node under its present incarnation, and whether its lease holds at this
	// moment. The zero Owner: the node isn't registered yet, and owns nothing.
	Self() (self Owner, holds bool)
	// Owner returns the owner of a session and the session's epoch, as far as this node
	// knows. Errors: session_not_found; session_expired.
	Owner(ctx context.Context, id SessionID) (owner Owner, epoch uint64, err error)
	// MoveSession gives a session to another node, under a new epoch and without a home.
	// The owner calls it, once no call of the session runs there any more. Errors: conflict
	// when the session's epoch isn't from; fenced when that node isn't up any more; those
	// of a write.
	MoveSession(ctx context.Context, id SessionID, from uint64, to Owner) (Session, error)
	// Place finds other nodes that have room for n sessions of a pool. It returns one node
	// for each session, and fewer where there's less room. It asks the leader. Errors:
	// no_quorum, deadline, cancelled.
	Place(ctx context.Context, pool string, n int) ([]Owner, error)
	// ExpireSession forgets a session and remembers that it has expired. It's no error if
	// there is no such session. Errors: conflict when the session has another epoch; those
	// of a write.
	ExpireSession(ctx context.Context, id SessionID, epoch uint64) error
	// Left is the last home of a session that hasn't had another home since. It's read from
	// memory.
	Left(id SessionID) Left
	// LeftEpoch is the epoch under which the session has had that home; zero: it isn't known.
	LeftEpoch(id SessionID) uint64
}

// A NodeRegistry is a [Registry] of several nodes that knows how each of them is.
type NodeRegistry interface {
	// Serves reports whether a node may own sessions: it's up, or about to end and still
	// has its sessions. It's read from memory.
	Serves(node string) bool
	// OtherNodes lists the nodes that serve, except this one. It's read from memory.
	OtherNodes() []string
	// OtherOwners lists the other nodes that take sessions. It's read from memory.
	OtherOwners() []Owner
	// Consistent returns once this node's memory has every write that was acknowledged, on
	// any node, before the call. Errors: no_quorum, deadline, cancelled and the like.
	Consistent(ctx context.Context) error
	// HasFullStore reports whether a node has no room for checkpoints. It's read from memory.
	HasFullStore(node string) bool
}

// OwnerChange says that this node has begun to own a session, or has ceased to.
type OwnerChange struct {
	Session Session // as it is now; only its id when it's gone
	Owner   Owner   // its present owner; the zero value when the session is gone
	Mine    bool    // Owner is this start of this node
}

// Left is a session's last home, which may still hold the session in memory. The zero
// value: the session had no home, or it isn't remembered.
type Left struct {
	Owner Owner    // the owner at that time
	Home  WorkerID // the home on that node
}
