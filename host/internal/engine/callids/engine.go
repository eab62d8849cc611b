package callids

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// Engine is what a [Table] needs of its host.
type Engine struct {
	// Go runs a function in a goroutine for which the host waits.
	Go func(func())
	// Stopping is closed when running calls must end.
	Stopping <-chan struct{}
	// UntilStopping returns a context that also ends, with the cause draining, when Stopping is closed.
	UntilStopping func(context.Context) (context.Context, context.CancelFunc)
	// Leaving reports whether the host leaves its workers to the next host.
	Leaving func() bool
	// Describe reports whether a request means a tool of one of this host's pools, and whether its call may
	// run twice. It may block while the pool starts.
	Describe func(context.Context, driver.Request) (inPool, idempotent bool)
	// Tools lists the tools of all pools and nodes.
	Tools func() []driver.OfferedTool
	// IsLocal reports whether a request's session never leaves its node.
	IsLocal func(context.Context, driver.Request) bool
	// RunsElsewhere reports whether another node has begun to run a session's calls.
	RunsElsewhere func(context.Context, driver.SessionID) bool
	// AwaitOwnSession blocks until this node has a request's session, or fails with session_moved.
	AwaitOwnSession func(context.Context, driver.Request) error
	// SendJob gives a request to the owner of its session, which may be this node, and blocks until that
	// node has answered.
	SendJob func(context.Context, driver.Request) error
	// AwaitStop blocks until the tool of a cancelled run has stopped, or the host stops.
	AwaitStop func(Run)
	// Explain is [Resumables.Explain].
	Explain func(error) error
	// Doubt returns what the success of a worker's kept call waits for, or nil. It doesn't block.
	Doubt func(pool.Kept, driver.KeptCall) Doubt
	// Resume takes a running call of an earlier host among the host's calls, or fails with draining.
	// It doesn't block. The table then calls begin once, which blocks for as long as Reopen does.
	Resume func(Resumed) (begin func(context.Context) (Run, error), err error)
}

// Run is a call that the engine runs for a [Table]. It's read to its end, and then closed.
type Run interface {
	Recv(context.Context) (driver.Message, error)
	Place() driver.Place
	Close()
}

// Detached describes a call that goes on when its caller leaves. It stays on this node.
type Detached struct {
	Request  driver.Request
	Deadline time.Time
	// Digest and Number go to the worker of a named call, for the next host. Number is driver.Place.Run.
	Digest, Number uint64
	// Cancel ends the call's context. The engine calls it when the call has ended.
	Cancel context.CancelFunc
}

// Resumed is a call that an earlier host began, and that still runs on its worker.
type Resumed struct {
	Detached

	Grant *pool.Grant // its slot
	// SparedUntil is the earliest time at which its cancel may kill the worker; zero: as for any call.
	SparedUntil time.Time
	// Reopen connects this host to the worker's run. It waits for the worker and the call's session.
	Reopen func(context.Context) (driver.Run, error)
	// Released is called once, after the slot was released.
	Released func()
}

// detach makes the context of a call that only its deadline and its Cancel end.
func detach(ctx context.Context, r driver.Request, deadline time.Time) (context.Context, Detached) {
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
	return ctx, Detached{Request: r, Deadline: deadline, Cancel: cancel}
}
