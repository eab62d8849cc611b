package driver

import (
	"context"
	"fmt"
	"time"
)

// WorkerID names a worker. It's never used again.
type WorkerID string

// SessionID names a session.
type SessionID string

// Spec says which worker to launch.
type Spec struct {
	Pool     string
	Worker   WorkerID
	Command  Command
	Settings WorkerSettings
	Timeout  time.Duration // from launch until the worker has described itself; zero: 1 min
	// Generation is the number of reloads that the pool had before. A process that has
	// imported the adapter for an earlier generation has old code, so no worker is forked
	// from it.
	Generation uint64
	// Trial says that the worker only shows whether it starts. It changes nothing that the launcher keeps for its pool.
	Trial bool
}

// Command is how an adapter's worker is started.
type Command struct {
	Path string   // the executable
	Args []string // without the executable
	Env  []string // KEY=value, added to what the worker inherits of the host's environment
	Dir  string   // the working directory; empty: a folder of the worker's own
	// Inherit are the names of the host's variables that the worker inherits. * stands for any
	// text, and ! before a name takes it away. Nil inherits all. Variables that a worker can't do
	// without, like PATH, are always inherited. The host's own, like SNAKEPIT_JOIN_TOKEN, never are.
	Inherit []string
	// Adapter is the adapter as the operator named it, for status and errors.
	Adapter string
	// Sources are the files and folders that the worker's code comes from, for programs
	// that watch them. Two commands that differ in them alone count as the same.
	Sources []string
	// Hints explain the errors of workers that can't start.
	Hints []Hint
}

// Hint says what to do about a failed start.
type Hint struct {
	Match string // part of a line of standard error, or of the error of the start itself
	Hint  string
}

// WorkerSettings are a pool's knobs for its workers.
type WorkerSettings struct {
	StrictResults bool          // results that can't be encoded are errors instead of markers
	ResultAliases bool          // the fields of results have the aliases that their models give them
	CheckResults  bool          // a result that doesn't fit its tool's declared type is an error
	MaxPayload    int64         // the largest message in either direction, in bytes; zero: 256 MiB
	Carrier       string        // "local", "grpc", or empty for the best available
	StopTimeout   time.Duration // how long a polite stop may take before SIGKILL; zero: 2 s
	Slots         int           // calls that a worker runs at once; zero: the adapter's number
	AdapterArgs   string        // arguments of the adapter as a JSON object of texts; empty: none. It may hold secrets
	Fork          bool          // workers are forked from a process that has imported the adapter already
	Threads       int           // threads of numeric libraries (BLAS and OpenMP) in a worker; zero: 1; negative: the libraries' own default
	GPUs          float64       // devices that a worker has for itself, or below 1 its share of one; zero: none is assigned, and all are visible
	Limits        Limits
	// SharedMemory is how many bytes a worker shares with its host in each direction, for large
	// arguments and results; zero: none.
	SharedMemory int64
	// SharedMemoryThreshold is the size in bytes from which arguments and results go through it.
	SharedMemoryThreshold int64
	// PerSession says that a worker serves one session, or one call without a session, in a folder of its own.
	PerSession bool
	// Sandbox is what a worker's code may do, as a JSON object (proto/SANDBOX.md); empty: it isn't confined.
	Sandbox string
	// DefaultCheck says that the operator hasn't chosen CheckResults.
	DefaultCheck bool
	// WholeResults says that every result has all the fields that its tool returns.
	WholeResults bool
	// Edition is the edition of the Python SDK's rules that the operator has stated; zero: none. It's part of a worker's digest.
	Edition int
}

// Limits are resource limits of a worker's process. Zero values: Snakepit sets none.
type Limits struct {
	Memory    int64   // bytes: of its cgroup where that is delegated, else of each process's private writable memory
	OpenFiles int     // file descriptors
	Processes int     // of its cgroup where that is delegated, else of its user
	CPU       float64 // CPUs' worth of time, where a cgroup is delegated
}

// Launcher starts workers.
type Launcher interface {
	// Launch starts a worker and returns it once it can take calls. It blocks until then.
	// ctx bounds the start alone, and the worker outlives it. serve answers the worker's
	// calls to the host, from any number of goroutines.
	//
	// On error no process is left. An adapter that can't start fails with start_failed,
	// with the exception or the exit, at once and not at the timeout. disk_full says that
	// the worker's record can't be written.
	Launch(ctx context.Context, spec Spec, serve ToolServer) (Worker, error)
	// ReleasePool is called when a pool was removed and its workers are gone. It doesn't block.
	ReleasePool(pool string)

	Reattacher
}

// WithStartTimeout bounds a start. The cause of its end names the knob that did it.
func WithStartTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the worker wasn't ready within start_timeout (%s)", timeout))
}

// Worker is one live worker.
type Worker interface {
	// Description says what the worker offers. It never changes.
	Description() Description
	// Start hands a call to the worker and returns without waiting for the result. An error
	// means that the call never reached the worker. ctx bounds the handing over alone;
	// [Running.Cancel] ends the call.
	Start(ctx context.Context, inv Invocation) (Run, error)
	// Done is closed when the worker takes no calls any more and its process is gone and
	// reaped.
	Done() <-chan struct{}
	// Err is the reason, after Done is closed: nil after Stop, else worker_crashed with the
	// exit and the last lines of standard error.
	Err() error
	// Stop ends the worker politely, and then with SIGTERM and SIGKILL to its whole process
	// group. It returns when the process is reaped, or when ctx is done, with the kill
	// still under way. It may be called any number of times, at any time.
	Stop(ctx context.Context) error

	Supervised
	Leased
	Revoker
	Keeper
}

// Reattacher is the part of a [Launcher] that goes on with the workers of an earlier host.
type Reattacher interface {
	// Survivors lists the workers that an earlier host left running, by id. The engine
	// passes each one once to Reattach or to Forsake.
	Survivors() []Survivor
	// Reattach goes on with the survivor that has the spec's worker id. Like Launch it
	// blocks until the worker can take calls. It fails for a worker that can't be verified,
	// doesn't answer, or was started by another command than the spec's. Such a worker is
	// ended if it's verifiably this launcher's.
	Reattach(ctx context.Context, spec Spec, serve ToolServer) (Worker, error)
	// Forsake ends a survivor that isn't reattached, without waiting.
	Forsake(id WorkerID)
	// LastLoss returns when a worker last took its calls with it, as known at this host's start.
	LastLoss() time.Time
	// ExpectLoss makes the end of this host count as a loss. It writes to the disk.
	ExpectLoss()
}

// Survivor is a worker that outlived its host.
type Survivor struct {
	Worker WorkerID
	Pool   string
	Frozen bool // the last lease ended while it ran a session's call, or was pinned by one
}

// Running is one call on a worker. Only one goroutine at a time calls Recv, and only one
// calls Send or CloseSend.
type Running interface {
	// Recv blocks until the next message: chunks, then the result with Last set. An error
	// ends the call as well. After a cancel Recv returns at once, with the cause of the
	// cancel.
	Recv(ctx context.Context) (Message, error)
	// Send hands one chunk to a tool that takes them. It blocks while the tool doesn't
	// read.
	Send(ctx context.Context, payload []byte) error
	// CloseSend says that no more chunks follow.
	CloseSend() error
	// Cancel asks the worker to stop the call, gives it the reason of cause, and frees the
	// caller at once. Later calls of Cancel do nothing.
	Cancel(cause error)
	// Done is closed when the worker has answered, cancelled or not, or is gone. The slot
	// is free then. It's closed before Recv returns the result.
	Done() <-chan struct{}
}

// Message is a chunk, a result or a progress report of a running call.
type Message struct {
	Payload  []byte
	Last     bool      // it's the result; no further message follows
	Owned    bool      // nothing else refers to Payload, so what is decoded may keep parts of it
	Release  func()    // set: Payload is in the worker's shared memory until this is called
	Progress *Progress // set: it's a progress report, without a payload
}

// Progress says how far a call has come.
type Progress struct {
	Done, Total float64 // in the tool's own unit; Total 0: unknown
	Message     string
}

// Invocation is one call, as it's sent to a worker or received from one.
type Invocation struct {
	ID          string // the call's id, for logs and errors; from a worker: the id of the call during which this one was made
	Tool        string
	Payload     []byte // the arguments: a msgpack map (proto/values)
	Session     SessionID
	Epoch       uint64    // the session's; a worker refuses a call whose epoch is below the highest that it has seen for the session; zero: none
	Away        bool      // the worker isn't the session's home
	Local       bool      // the call goes on without a lease, because the session never leaves its node
	Deadline    time.Time // zero: none
	Stream      bool      // the caller takes chunks
	Input       bool      // the caller sends chunks
	Tables      bool      // the caller reads data frames as tables, not as maps
	Declared    bool      // as in Request
	Form        Form      // as in Request; a worker may ignore it
	MorePayload [][]byte  // further parts of Payload, which the worker has read when Start returns
	InPlace     bool      // as in Request
	Revocable   bool      // a [Revoker] may end the call with ErrRevoked
	Keep        Keep      // for a [Keeper] alone, as is Resume
	Resume      bool      // nothing is run: the worker goes on with the kept call of this ID
	Digest, Run uint64    // with KeepNamed: the worker keeps them for the next host
	Metadata    map[string]string
	Identity    string // as in Request
	State       []byte // the answer to StateGet as of now, which a worker may ignore; nil: the tool has to ask
}

// Description says what a worker offers.
type Description struct {
	Adapter      string
	Tools        []Tool // sorted by name
	SDK          string // the version of its SDK
	Runtime      string // "cpython 3.11.7"
	Executable   string // the executable that it was started with
	Slots        int    // calls that it runs at once; at least 1
	Capabilities []string
	Process      Process
	StartedAt    time.Time // for display only
	// BatchSlots is how many of Slots only let calls gather for a batch; less than Slots.
	BatchSlots int
	// BatchTools names the tools whose calls gather in those slots; empty: there is none, or the worker doesn't say.
	BatchTools []string
	// NotForked says why the worker was executed although its pool asks for forking, and what to do.
	NotForked string
	// OutdatedSDK says how the worker's results differ from what its pool's knobs ask for, and what to do; empty: they don't.
	OutdatedSDK string
	// BufferScope says from where the worker can fetch a buffer of Put (proto/VALUES.md); empty: from nowhere.
	BufferScope string
	// Sandbox is the level at which the launcher has found the worker's code confined: "landlock", "namespaces", or empty.
	Sandbox string
	// SandboxTargets names the file or folder to which each readable path is bound (proto/SANDBOX.md); empty: that isn't known.
	SandboxTargets map[string]string
	// AwaitsOnOneSlot says that the worker has `async def` tools, and yet runs one call at a time.
	AwaitsOnOneSlot bool
}

// Process is one process as the kernel knows it. Only both fields together identify it,
// because pids are used again.
type Process struct {
	PID       int
	StartTime uint64 // clock ticks since boot, field 22 of /proc/PID/stat; zero where the system has none
}

// Tool is a function that can be called by name.
type Tool struct {
	Name         string // 1 to 64 bytes of [A-Za-z0-9][A-Za-z0-9_.-]*
	Description  string
	InputSchema  string // JSON Schema, an object with a property for each argument
	OutputSchema string // JSON Schema of the result or of each chunk; empty: unknown
	Types        string // for generated clients, as proto/TYPES.md says; empty: unknown
	Stream       bool   // it yields chunks
	InputStream  string // the parameter that takes the caller's chunks; empty: the tool takes none
	Idempotent   bool   // the tool may run again after it may have run already
	Cancel       string // "interrupt", "cooperative" or "kill"
	// Timeout is how long a run may take from its start on a worker, whatever its caller
	// allows; zero: the tool has no limit of its own.
	Timeout time.Duration
}

// Run is a [Running] on a worker of this host.
type Run interface {
	Running
	// End is the error that the run ended with, once Done is closed: the tool's, or the cause of its cancel; nil
	// for a result. It's known although Recv hasn't read it, so the engine asks before it frees the run's slot.
	End() error
	// IsWaiting reports whether the worker is known not to have begun the run.
	IsWaiting() bool
}

// ToolServer answers the calls that workers make to the host.
type ToolServer interface {
	// ServeTool runs a host tool and returns its result, a msgpack value. ctx ends
	// with the call's deadline, its cancel, or the worker.
	ServeTool(ctx context.Context, from WorkerID, inv Invocation) ([]byte, error)
}
