package backend

import (
	"context"
	"io"
	"iter"
	"os"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Host is a host as the commands see it: another process, reached over its socket, or
// a host in this process. Errors are those of [snakepit.Caller].
type Host interface {
	// Tools lists what can be called, sorted by name.
	Tools(ctx context.Context) ([]snakepit.Tool, error)
	// Call runs a tool and gives its result, as msgpack. Chunks come as one list.
	Call(ctx context.Context, inv Invocation) ([]byte, error)
	// Stream runs a tool and gives its chunks as they come, as msgpack; the result
	// of a tool that yields no chunks is the only chunk. Leaving the loop cancels the call.
	Stream(ctx context.Context, inv Invocation) iter.Seq2[[]byte, error]
	// Offer makes a function callable by tools, until Close.
	Offer(ctx context.Context, tool snakepit.HostTool) error
	// Status tells how the host is.
	Status(ctx context.Context) (Status, error)
	// Workers lists the workers, by pool.
	Workers(ctx context.Context) ([]WorkerStatus, error)
	// Sessions lists the sessions of a pool, or of all with an empty name, by id.
	Sessions(ctx context.Context, pool string) ([]SessionStatus, error)
	// Session gives a session, with what it's doing and its state. Errors:
	// session_not_found; session_expired.
	Session(ctx context.Context, id string) (SessionDetails, error)
	// CloseIdleSession ends a session that has had no call for the time idle, and reports whether it has ended.
	CloseIdleSession(ctx context.Context, id string, idle time.Duration) (hasEnded bool, _ error)
	// AcceptSessionLoss lets a session go on that has lost its save hook's result, and reports whether it had such a loss.
	AcceptSessionLoss(ctx context.Context, id string) (hadLoss bool, _ error)
	// CopySession opens the session to as a copy of the session from.
	CopySession(ctx context.Context, from, to string) error
	// MoveSessionToPool gives a session to another pool, and returns the pool that had it.
	MoveSessionToPool(ctx context.Context, id, pool string) (from string, err error)
	// CloseSession ends a session once its calls have ended.
	CloseSession(ctx context.Context, id string) error
	// EraseSessions closes and erases sessions, and names the nodes that are down and do so later.
	EraseSessions(ctx context.Context, ids ...string) (pendingNodes []string, _ error)
	// TerminateSession ends a session and cancels its calls.
	TerminateSession(ctx context.Context, id string) error
	// Close lets go of the host, and ends it where it runs in this process.
	Close() error
	// Upgrade has the host's program started anew, to take over; it gives the new
	// process's pid once that process is ready to take over.
	Upgrade(ctx context.Context) (pid int, err error)
	// ReloadConfig has the host read its configuration again; it returns when what
	// can be applied holds.
	ReloadConfig(ctx context.Context) (ConfigReload, error)
	// Reload replaces the workers of a pool, of all with an empty name, and tells of
	// each step.
	Reload(ctx context.Context, pool string, step func(ReloadStep)) error
	// DrainWorker takes a worker out of service and waits until it's gone.
	DrainWorker(ctx context.Context, id string) error
	// KillWorker ends a worker at once.
	KillWorker(ctx context.Context, id string) error
}

// LocalHost is a host that runs in this process.
type LocalHost interface {
	Host
	// Wait blocks until the host has ended by itself, and says why, or until ctx is done.
	Wait(ctx context.Context) error
	// Shutdown takes no new calls, lets the running ones end, and stops the workers.
	// When ctx is done it stops them at once.
	Shutdown(ctx context.Context) error
	// Socket is where the host listens; empty where it doesn't.
	Socket() string
	// Membership is the host's id as a node of a cluster, and where it's reached; empty
	// if the host is in no cluster.
	Membership() (id, address string)
	// Quorum reports whether the host knows its sessions, or serves only what needs none.
	Quorum() bool
	// Left reports whether the host ends since its node has left its cluster.
	Left() bool
	// Heir is the process that takes over, or has; zero: none does.
	Heir() int
}

// Invocation is one call.
type Invocation struct {
	Tool, Pool, Session string
	Args                map[string]any
	Timeout             time.Duration // zero: the host's call_timeout
	Caller, Affinity    string
	Availability        string // of a session that it opens; empty: strict
	Priority            int
	ID                  string // an idempotency key; empty: none
	Concurrent          bool   // of a session that it opens
	MustExist           bool   // it doesn't open its session
	Declared            bool   // the serializers that are only for JSON run too
	Metadata            map[string]string
	// OnProgress gets the tool's reports, from the goroutine that reads the call.
	OnProgress func(snakepit.Progress)
}

func (inv Invocation) options() []snakepit.CallOption {
	all := []snakepit.CallOption{
		snakepit.Pool(inv.Pool), snakepit.Session(inv.Session), snakepit.Timeout(inv.Timeout), snakepit.OnProgress(inv.OnProgress),
		snakepit.As(inv.Caller), snakepit.Affinity(inv.Affinity), snakepit.Priority(inv.Priority), snakepit.CallID(inv.ID), snakepit.Metadata(inv.Metadata),
	}
	if inv.Concurrent {
		all = append(all, snakepit.Concurrent())
	}
	if inv.MustExist {
		all = append(all, snakepit.MustExist())
	}
	if inv.Declared {
		all = append(all, snakepit.Declared())
	}
	if inv.Availability == string(driver.AvailabilityLocal) {
		all = append(all, snakepit.Local())
	}
	return all
}

// rawChunks gives chunks as they travelled.
func rawChunks(chunks iter.Seq2[snakepit.Chunk, error]) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for chunk, err := range chunks {
			if !yield(chunk.Raw(), err) {
				return
			}
		}
	}
}

// LaunchOptions says which host to start in this process.
type LaunchOptions struct {
	File    string   // the configuration; empty: none
	Environ []string // in which SNAKEPIT_ variables are knobs
	Private bool     // no data directory, whatever the configuration says
	Adapter string
	Workers int    // zero: the knob pool_size
	DataDir string // empty: private, removed at the end
	Set     []string
	Serve   bool // listen on the data directory's socket
	Watch   bool // reload when the adapter's files change
	// RunsSchedules lets the host keep the schedules that tools declare.
	RunsSchedules bool
	// BesideAdapter runs the tools in their file's folder where the configuration names none.
	BesideAdapter bool
	// Successor starts the program that takes over; nil: none can.
	Successor func(files []*os.File) (*os.Process, error)
	// OnHandOver is called with the successor's pid right before it takes over; may be nil.
	OnHandOver func(pid int)
	// OnTakeOver is called once the host that Inherit is from has handed over; may be nil.
	OnTakeOver func()
	Inherit    []*os.File // what a host handed to this process; nil: nothing
	Logger     hclog.Logger
	Output     io.Writer // gets what the tools print; nil: Logger does
	Version    string
	Debugger   string // as in embed.Config, like the next three
	Progress   io.Writer
	OnCall     func(errdefs.Where, time.Duration, error)
	OnReload   func(pool string, err error)
}
