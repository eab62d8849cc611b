package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Sessions is what the Keeper needs from the engine: finding this node's sessions, and making them leave their workers.
// Package sessions implements it.
type Sessions interface {
	// Find returns the session with this id if this node is serving it, or else nil. It doesn't block.
	Find(id driver.SessionID) Session
	// IsLocal reports whether the registry has the session as one that never leaves its node. It doesn't block.
	IsLocal(ctx context.Context, id driver.SessionID) bool
	// Owns fails unless this node owns the session and may write its record now.
	Owns(record driver.Session) error

	// HasResumedCall reports whether the session has a resumed call: a call that an earlier host has started, and that
	// still runs. A resumed call may run even while the session's turn is held by someone else.
	HasResumedCall(id driver.SessionID) bool
	// AwaitResumedCalls blocks until the calls that an earlier host has started in the session have ended.
	AwaitResumedCalls(ctx context.Context, id driver.SessionID) error
	// TakeIfIdle takes the session's turn exclusively, and reports whether it could. It returns false if the turn is held,
	// or if a call that an earlier host has started still runs.
	TakeIfIdle(ctx context.Context, s Session) bool

	// DepartToSleep runs the save hook and the close hook of a session, and then calls unload. The caller holds the
	// session's turn exclusively. unload reports whether the save hook's result is stored in a checkpoint. If isRefused is
	// true, the save hook has failed with err, and the session stays in its worker.
	DepartToSleep(ctx context.Context, s Session, unload func() (hasCheckpoint bool, err error)) (isRefused bool, err error)
	// MayMove reports whether a session may move to another node without an operator's command.
	MayMove(s Session) bool
	// MoveToRoom moves a session to a node that has room for its checkpoint. It takes the session's turn, and calls
	// Keeper.SealForNode. Errors: ErrWouldLose; disk_full; those of a move.
	MoveToRoom(ctx context.Context, s Session, worker WorkerFate) error
}

// Session is one session on this node. Two Session values are equal if they stand for the same session. A later session
// with the same id gets a different value, and so does a session that has left this node and come back. No method blocks.
type Session interface {
	ID() driver.SessionID
	Pool() *pool.Pool
	// Owner names the token or JWT subject against whose share the session counts; empty: none.
	Owner() string
	State() State
	// Use says when the session was last used, and how many of its calls run or wait.
	Use(now time.Time) driver.SessionUse
	// Grants lists the slots of the session's calls and hooks that are on a worker, or about to be.
	Grants() []*pool.Grant
	// Saved returns the result of the save hook on the session's previous worker. The result is kept until the restore
	// hook has run.
	Saved() []byte
	// SetMemoryAt says that the worker m has the session's memory, so that calls on m skip the load hook. With a nil m, no
	// call skips the hook.
	SetMemoryAt(m *pool.Member)

	// ReserveTurn queues for the session's turn, ahead of all waiting calls. The caller must call await, and holds the
	// turn exclusively if await returns nil.
	ReserveTurn() (await func(context.Context) error)
	// ShareTurn adds a holder to the turn, which a call of a concurrent session has. Further calls go on, but a close or
	// a move waits until the holder has called pass.
	ShareTurn() (pass func())
	// TakeIfFree takes the session's turn exclusively, without waiting. It returns false if the turn is already held.
	TakeIfFree() bool
	// PassUnused releases the session's turn without renewing the session's time to live.
	PassUnused()
}

// State is a snapshot of a Session.
type State struct {
	Record driver.Session
	IsOpen bool         // the session is in the registry, and has neither ended nor moved to another node
	Home   *pool.Member // the worker that holds the session's data; nil if no worker of this host does
}

func (s State) isAt(m *pool.Member) bool { return s.IsOpen && s.Home == m }

// WorkerFate says whether a session's worker is about to be stopped.
type WorkerFate int

// The values of WorkerFate.
const (
	WorkerStays WorkerFate = iota
	WorkerEnds
)
