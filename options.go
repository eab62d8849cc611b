package snakepit

import (
	"iter"
	"time"
)

// Apply folds options into one value. It's for implementations of [Caller].
func Apply(opts []CallOption) CallOptions {
	if len(opts) == 0 { // o would be allocated
		return CallOptions{}
	}
	var o CallOptions
	for _, opt := range opts {
		opt(&o)
	}
	return o
}

// Pool names the pool that runs the call. Without it the host looks for the tool's
// pool.
func Pool(name string) CallOption { return func(o *CallOptions) { o.Pool = name } }

// Session names the call's session. If it doesn't exist it's opened. Calls of a session
// run one at a time, on the same worker if possible. An idle session ends after session_ttl.
// Unless that knob is set, a session with data stays until it's closed.
func Session(id string) CallOption { return func(o *CallOptions) { o.Session = id } }

// Concurrent lets the calls of a session that this call opens run at the same time. It
// has no effect on an existing session.
func Concurrent() CallOption { return func(o *CallOptions) { o.Concurrent = true } }

// Local ties a session that this call opens to its node. The session goes on there
// while the node is cut off from the others, except that its state can't change. When
// the node is down, no other node takes the session over. It has no effect on an
// existing session, or on a host that isn't part of a cluster.
func Local() CallOption { return func(o *CallOptions) { o.Availability = "local" } }

// Affinity says what happens to a session's call when the session's worker is busy:
// "hint" runs it on another worker, "home" and "strict_queue" wait, and
// "strict_fail_fast" fails with worker_busy. When the worker has died, "hint" and "home"
// go on at another one, and the strict ones fail with session_worker_unavailable. The call
// that opens a session sets the session's affinity; without this option it's the pool's, or
// what the adapter asks for: "home" if it has session hooks, and otherwise "hint". Later calls can
// only be stricter, in the order hint, home, strict_queue, strict_fail_fast.
func Affinity(affinity string) CallOption { return func(o *CallOptions) { o.Affinity = affinity } }

// As sets the call's queue name, of at most 256 bytes. A pool shares its slots fairly among queue
// names, however many calls each has waiting, and in a full queue the name with the most calls gives way.
// Without it each session has a queue name, and so has
// each connection of host/client. The calls of a token always have the token's name.
func As(caller string) CallOption { return func(o *CallOptions) { o.Caller = caller } }

// Priority is the call's place in its pool's queue: 1 before normal calls, 0 normal, -1
// after them, though not forever.
func Priority(p int) CallOption { return func(o *CallOptions) { o.Priority = p } }

// MustExist makes a call fail instead of opening its session: with session_expired when the
// session expired not long ago, and with session_not_found otherwise.
func MustExist() CallOption { return func(o *CallOptions) { o.MustExist = true } }

// Idempotent says that it's safe to run the call again, even if an earlier attempt may have run.
func Idempotent() CallOption { return func(o *CallOptions) { o.Idempotent = true } }

// Timeout bounds the call in addition to its context's deadline; zero sets no such bound. A negative
// timeout, such as time.Until of a time that has passed, ends the call with deadline before anything
// runs.
func Timeout(d time.Duration) CallOption { return func(o *CallOptions) { o.Timeout = d } }

// Metadata is sent with the call, for example a W3C trace context: at most 16 entries
// and 4 KiB.
func Metadata(m map[string]string) CallOption { return func(o *CallOptions) { o.Metadata = m } }

// Declared also runs the serializers that the tool's author wrote only for JSON, as HTTP and MCP do. They may be
// masks, so use it for a result that you pass on to others. A client with a token always gets this form. For a
// [CallID] or a job, the option counts where the result is read: pass it to [Result] or [Job.Result].
func Declared() CallOption { return func(o *CallOptions) { o.Declared = true } }

// Input sends chunks to a tool that takes them. The tool's reading paces the sequence.
// An error in the sequence cancels the call and becomes its error. A sequence that returns
// after the call's context has ended isn't complete: the tool is cancelled, and never reads
// an end of its input.
//
// The sequence runs in a goroutine of its own, and the call doesn't wait for it. So a sequence that
// blocks, on a channel for example, can go on after the call has ended, until it gives its next chunk.
// That chunk isn't sent, and no further chunk is taken. A panic in the sequence cancels the call, which
// then panics with an [*InputPanicError]. runtime.Goexit in the sequence ends the goroutine of the
// call. After the end of the call both are ignored. A nil sequence has no chunks.
func Input[T any](chunks iter.Seq2[T, error]) CallOption {
	return func(o *CallOptions) {
		o.Input = func(yield func(any, error) bool) {
			if chunks == nil {
				return
			}
			for c, err := range chunks {
				if !yield(c, err) {
					return
				}
			}
		}
	}
}

// InputOf is [Input] for a list of chunks.
func InputOf[T any](chunks ...T) CallOption {
	return Input(func(yield func(T, error) bool) {
		for _, c := range chunks {
			if !yield(c, nil) {
				return
			}
		}
	})
}

// OnProgress sets a function that gets the tool's progress. It runs between messages,
// in the goroutine that reads them. Some progress may be dropped.
func OnProgress(fn func(Progress)) CallOption { return func(o *CallOptions) { o.OnProgress = fn } }
