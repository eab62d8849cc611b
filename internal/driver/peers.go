package driver

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Peers are the connections to the other nodes.
type Peers interface {
	// Open hands a call to a node, and blocks until the node has started or refused it. An
	// error without may_have_run means that the call hasn't run. host_unreachable says that the
	// node wasn't reached, and session_moved that it isn't the session's owner. If ctx ends, the
	// error itself says whether the call may have run, whatever the cause of ctx says.
	//
	// ctx bounds the whole call: once it ends, Recv fails and Done is closed, whether the
	// node answers or not. If the node is lost while the call runs, the call ends with
	// host_unreachable and may_have_run.
	Open(ctx context.Context, node string, f Forwarded) (Running, Place, error)
	// ServeTool runs a host tool of another node. ctx is that of the call that asks for it;
	// its ancestors (host.Ancestors, host.Callers) and its replica (identity.ReplicaOf) are sent along.
	ServeTool(ctx context.Context, node string, inv Invocation) ([]byte, error)
	// Reach fails with host_unreachable when a node doesn't answer. It blocks until that is
	// known, or ctx ends.
	Reach(ctx context.Context, node string) error

	PeerSessions
}

// PeerSessions is the part of [Peers] that acts on the sessions of other nodes.
type PeerSessions interface {
	// CloseSession ends a session that a node owns.
	CloseSession(ctx context.Context, node string, id SessionID) error
	// HandOver gives a node what the adapter has saved of a session that is about to be
	// moved there. Empty Saved takes that back.
	HandOver(ctx context.Context, node string, s SavedSession) error
	// MoveSession has a node hand a session that it owns over to another node. ctx bounds
	// how long that may take.
	MoveSession(ctx context.Context, node string, id SessionID, to Owner) error
	// TerminateSession ends a session that a node owns together with its calls.
	TerminateSession(ctx context.Context, node string, id SessionID) error
	// CloseIdleSession ends a session that a node owns if it has had no call for the time idle, and reports whether it
	// has ended.
	CloseIdleSession(ctx context.Context, node string, id SessionID, idle time.Duration) (hasEnded bool, _ error)
	// SessionUse says how a session that a node owns is used. Errors: session_not_found when
	// the node doesn't have it.
	SessionUse(ctx context.Context, node string, id SessionID) (SessionUse, error)
	// AnnounceSession tells a node of a session that is about to be moved there, and is to stay there. It fails
	// unless that node has taken note, and has room for a session of the pool.
	AnnounceSession(ctx context.Context, node string, id SessionID, pool string) error
	// CopySession has a node copy a session that it owns.
	CopySession(ctx context.Context, node string, from, to SessionID) error
}

// Forwarded is a call that a node forwards to another.
type Forwarded struct {
	Request

	ID    string // the call's id
	From  string // the node that forwards it
	Epoch uint64 // the session's epoch as From knows it; zero: no session, or none yet
	// Ancestors are the sessions of the calls that this one is nested in, each once. An
	// empty id stands for the calls without a session. No element: the call isn't nested.
	Ancestors []SessionID
	// Callers are the enclosing calls that run on workers, newest first, as far as they are known.
	Callers []RunningCall
	// Digest is what the call for which [Result] asks must be like; zero: anything.
	Digest uint64
}

// RunningCall names a call on a worker.
type RunningCall struct {
	Worker WorkerID
	ID     string
}

// Place says where a forwarded call runs.
type Place struct {
	Node   string
	Worker WorkerID
	Epoch  uint64 // the session's epoch; zero: no session
	Home   bool   // Worker is the session's home
	Run    uint64 // tells the runs of a named call apart; zero: not known
}

// SavedSession is what an adapter's on_session_save returned for a planned move.
type SavedSession struct {
	ID    SessionID
	Epoch uint64 // the session's epoch when it was saved; the move raises it
	Saved []byte
}

// maxAncestors is the limit for Forwarded.Ancestors.
const maxAncestors = 1024

// Validate fails for a call that no node can have forwarded.
func (f Forwarded) Validate() error {
	if err := names.CheckID("call", f.ID); err != nil {
		return err
	}
	if err := checkAncestors(f.Ancestors); err != nil {
		return err
	}
	return f.Request.Validate()
}

func checkAncestors(chain []SessionID) error {
	if len(chain) > maxAncestors {
		return errdefs.New(errdefs.CallCycle, "the call is nested in %d sessions' calls; at most %d", len(chain), maxAncestors)
	}
	return nil
}
