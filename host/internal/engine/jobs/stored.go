package jobs

import (
	"context"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// runPrefix begins the ids of the calls that stored jobs make. No token's name has a parenthesis.
const runPrefix = "(job)/"

// Stored is the layer of stored jobs, as the engine calls it. Package storedjobs implements it.
type Stored interface {
	// Serve answers a call of jobwire.Tool, for the principal of ctx.
	Serve(ctx context.Context, r driver.Request) ([]byte, error)
	// ServeWorker answers a worker's call of that tool. caller is the Request.Caller of the call that has made it.
	ServeWorker(ctx context.Context, pool, caller string, inv driver.Invocation) ([]byte, error)
	// Find begins an operation on a call's id for the stored job with that id. It fails with call_not_found.
	Find(ctx context.Context, r driver.Request) (Reader, error)
	// TakeSlot blocks briefly until the call with a [RunID] is within the jobs' share of a pool, or fails with worker_busy.
	// hasTurn says that the call has its session's turn.
	TakeSlot(ctx context.Context, pool, id string, hasTurn bool) (free func(), err error)
	// Running counts the runs that this node holds, and those of other nodes that run here. It doesn't block.
	Running() int
	// HasDueJob reports whether a session has a queued or running job that is due. It's false if the store can't tell.
	HasDueJob(ctx context.Context, id driver.SessionID) bool
	// MayHaveJob reports whether a session has a queued or running job, whenever that is due. It's true if the store can't tell.
	MayHaveJob(ctx context.Context, id driver.SessionID) bool
	// EndSession ends the jobs of a session that was closed.
	EndSession(ctx context.Context, id driver.SessionID)
}

// Reader blocks until it has the answer to an operation. It passes progress and chunks to each, whose error ends it.
type Reader func(ctx context.Context, each func(driver.Message) error) ([]byte, error)

// Target is what a request would run.
type Target struct {
	driver.OfferedTool

	// These are the pool's; zero: there is no limit, or only another node knows it.
	SessionTTL time.Duration
	KeepsData  bool // as in pool.Config
	IsHere     bool // this node has the pool, so the fields above are known
	MaxPayload int64
}

// Lookups are what stored jobs need of the engine beside its exported methods.
type Lookups struct {
	Target  func(ctx context.Context, r driver.Request) (Target, error)
	Session func(ctx context.Context, id driver.SessionID) (driver.Session, error)
	// Shares describes each pool that has had a worker.
	Shares func() map[string]Share
	// OwnTools lists the tools of this node, and OthersTools those of the other live nodes.
	OwnTools, OthersTools func() []driver.OfferedTool
	// Record is host.Config.Record, and may be nil. The engine leaves the attempts of jobs to their layer, which knows the jobs' ids.
	Record func(calllog.Call)
	// These are methods of callids.Table.
	KnowsCall, MarkDelivered func(id string) bool
	Reserve                  func(ctx context.Context, id string, most time.Duration) (isFree bool, undo func(), err error)
}

// Share is the room for stored jobs in one pool.
type Share struct {
	Slots int
	Calls uint64 // how many the pool has received, with those of jobs
}

// RunID returns the id of the call that makes an attempt of a stored job.
func RunID(attempt string) string { return runPrefix + attempt }

// AttemptOf is the inverse of [RunID].
func AttemptOf(id string) string { return strings.TrimPrefix(id, runPrefix) }

// IsRunID reports whether an id is one of [RunID].
func IsRunID(id string) bool { return strings.HasPrefix(id, runPrefix) }
