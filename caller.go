package snakepit

import (
	"context"
	"iter"
	"time"

	"github.com/snakepit-go/snakepit/proto/values"
)

// Caller calls tools. It's safe for concurrent use.
type Caller interface {
	// Call runs a tool and decodes its result into out, a pointer; nil discards the
	// result. It blocks until the result is there or ctx is done. Without a deadline in
	// ctx the host's call_timeout applies.
	//
	// If ctx ends first, the error says whether the call may have run, and errors.Is finds the context's cause in
	// it. Only the host knows whether the call has begun, so after a deadline a client waits up to 250 ms for its
	// answer. After a cancel a client returns at once, and reports that the call may have run.
	Call(ctx context.Context, tool string, in, out any, opts ...CallOption) error
	// Stream runs a tool that yields chunks. Leaving the loop early cancels the tool.
	// While the loop's body runs, the tool is held back, so chunks don't pile up. An
	// error ends the sequence.
	Stream(ctx context.Context, tool string, in any, opts ...CallOption) iter.Seq2[Chunk, error]
	// Offer makes a function callable by tools, as a host tool. [Handle] does that for
	// typed functions. [Withdraw] takes the tool back, and so does Close.
	Offer(ctx context.Context, tool HostTool) error
	// Tools lists the tools that can be called, sorted by name.
	Tools(ctx context.Context) ([]Tool, error)
	// Close ends the caller. For host/embed that ends the host itself.
	Close() error
}

// Tool is a tool that can be called.
type Tool struct {
	Name         string `json:"name"`
	Pool         string `json:"pool"` // empty: a host tool
	Description  string `json:"description"`
	InputSchema  string `json:"-"` // JSON Schema
	OutputSchema string `json:"-"` // JSON Schema; empty: unknown
	Stream       bool   `json:"stream"`
	InputStream  string `json:"input_stream,omitempty"` // the parameter that takes chunks
	Idempotent   bool   `json:"idempotent"`
	// Timeout is how long one run may take, whatever its caller allows; zero: the tool has no
	// limit of its own.
	Timeout time.Duration `json:"-"`
	// Types has the types that a Go caller sends and gets, as proto/TYPES.md says; empty: unknown.
	Types string `json:"-"`
}

// HostTool is a Go function that tools can call.
type HostTool struct {
	Name        string
	Description string
	InputSchema string // JSON Schema of its arguments
	Private     bool   // only Go callers can call it
	// Override lets a client's tool have the name of a pool's tool. Calls that name no pool
	// then run this one. Without it such a name is refused with exists.
	Override bool
	// Func runs the tool. Arguments and result are msgpack. It must be safe for
	// concurrent use. ctx ends with the call; the calls that Func makes with it are part of
	// that call. Callers get an error of proto/errdefs and of [Public] as it is. Of any other
	// error, a panic and runtime.Goexit they get "internal error" with an id, and the log has
	// the rest under that id.
	Func func(ctx context.Context, args []byte) ([]byte, error)
}

// Chunk is one chunk of a stream.
type Chunk struct {
	raw   []byte
	rules values.Rules
}

// Progress is the progress of a call.
type Progress struct {
	Done, Total float64 // in the tool's own unit; Total 0: unknown
	Message     string
}

// CallOption changes one call.
type CallOption func(*CallOptions)

// CallOptions is the result of options. It's exported for implementations of [Caller].
type CallOptions struct {
	Pool       string
	Session    string
	MustExist  bool
	Idempotent bool
	Timeout    time.Duration // zero: none; negative: it's over
	Metadata   map[string]string
	Caller     string // empty: the session, else the connection, else unnamed
	Priority   int    // -1, 0 or 1
	Affinity   string // empty: the session's
	Concurrent bool   // for a session that this call opens
	// Availability is that of a session that this call opens: "strict" or "local";
	// empty: strict.
	Availability string
	Input        iter.Seq2[any, error] // the caller's chunks; nil: none
	Loan         *Loan                 // takes a result that is read in place; nil: the result is copied
	OnProgress   func(Progress)
	CallID       string       // an idempotency key; empty: none
	Declared     bool         // the serializers that are only for JSON run too
	Rules        values.Rules // for [DecodeResultBy] and [Chunk.WithRules]
}
