package durability

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
)

// Sessions is the engine as the Keeper sees it: it finds the sessions of this node, and has them leave their
// workers. Package sessions implements it.
type Sessions interface {
	// Find returns a session that this node has in use, or nil. It doesn't block.
	Find(id driver.SessionID) Session
	// Owns fails unless this node owns the session and may write its record now.
	Owns(record driver.Session) error

	// HasResumedCall reports whether a call that an earlier host has started still runs in the session. Such a call
	// may join a turn that is taken.
	HasResumedCall(id driver.SessionID) bool
	// AwaitResumedCalls blocks until those calls have ended.
	AwaitResumedCalls(ctx context.Context, id driver.SessionID) error
	// TakeIfIdle is Session.TakeIfFree, but also fails while a resumed call runs.
	TakeIfIdle(ctx context.Context, s Session) bool

	// DepartToSleep runs the save hook and the close hook of a session, and then calls unload. The caller has the
	// session's turn alone. unload reports whether a checkpoint has what the save hook has returned.
	// isRefused says that the save hook has failed with err, so the session stays in its worker.
	DepartToSleep(ctx context.Context, s Session, unload func() (hasCheckpoint bool, err error)) (isRefused bool, err error)
	// MayMove reports whether a session may move to another node without an operator's command.
	MayMove(s Session) bool
	// MoveToRoom moves a session to a node that has room for its checkpoint. It takes the session's turn, and calls
	// Keeper.SealForNode. Errors: ErrWouldLose; disk_full; those of a move.
	MoveToRoom(ctx context.Context, s Session, worker WorkerFate) error
}

// Session is one session on this node. Two values are equal if they stand for the same session. A later session with
// the same id is another value, and so is a session that has left this node and come back. No method blocks.
type Session interface {
	ID() driver.SessionID
	Pool() *pool.Pool
	State() State
	// Use says when the session was last used, and how many of its calls run or wait.
	Use(now time.Time) driver.SessionUse
	// Grants lists the slots of the session's calls and hooks that are on a worker, or about to be.
	Grants() []*pool.Grant
	// Saved is what the save hook returned at an earlier home, until the restore hook has run.
	Saved() []byte
	// SetMemoryAt names the worker on which calls may start without the load hook; nil: none.
	SetMemoryAt(m *pool.Member)

	// ReserveTurn queues for the turn ahead of all calls. The caller must call await, and has the turn alone if that succeeds.
	ReserveTurn() (await func(context.Context) error)
	// TakeIfFree takes the turn alone, and reports false if the turn is taken.
	TakeIfFree() bool
	// PassUnused releases the turn. The session's time to live isn't renewed.
	PassUnused()
}

// State is a snapshot of a Session.
type State struct {
	Record driver.Session
	IsOpen bool         // the session is recorded, and has neither ended nor moved
	Home   *pool.Member // nil: no worker of this host
}

func (s State) isAt(m *pool.Member) bool { return s.IsOpen && s.Home == m }

// WorkerFate says whether a session's worker is about to be stopped.
type WorkerFate int

// The fates.
const (
	WorkerStays WorkerFate = iota
	WorkerEnds
)
