package errdefs

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// Error is a failure with everything that its reader may need. The zero value of
// each field means that it doesn't apply.
type Error struct {
	Reason      Reason
	Message     string        // what happened
	MayHaveRun  bool          // the call may have run, wholly or partly
	Path        string        // the field that is wrong: "$.pixels[3]"
	Hint        string        // what to do about it
	Where       Where         // where it happened
	Exception   *Exception    // for PythonException and StartFailed
	Exit        *Exit         // for WorkerCrashed and StartFailed
	RetryAfter  time.Duration // zero: not known
	Diagnosis   *Diagnosis    // for Deadline, WorkerHung and WorkerCrashed
	Horizon     time.Duration // for CallNotFound: a call that was first sent within this time has never run
	NotBegun    bool          // the call ended before its tool began; only its host learns that, since ToProto leaves it out
	Ran         bool          // the tool has run, and this error is its outcome; MayHaveRun is for outcomes that nobody knows
	Faults      *Faults       // for InvalidArguments; read it with FaultsOf
	Response    *Response     // what the tool has chosen of an HTTP response
	Origin      Origin        // what has failed, where Reason doesn't tell
	InnerOrigin Origin        // the Origin that the error had before a hook passed it on
	Public      string        // what every caller may read of Message; read it with PublicText

	class error // set for reasons that this program doesn't know
	cause error // stays on this side of the wire
}

// Where says what an error is about.
type Where struct {
	Node, Pool, Worker, Session, Tool, Call string
}

// Exception is a Python exception.
type Exception struct {
	Type      string   // with its module where that isn't builtins
	Bases     []string // nearest first, without object
	Message   string
	Traceback string
	Notes     []string
	// Details are what its message says: "kind" is "shape", "device", "out_of_memory" or "broken_device";
	// "shapes" is JSON, "devices" has commas, "bytes" is what couldn't be allocated.
	Details map[string]string
	Causes  []*Exception // what it was raised from or during, nearest first; at most 8, without tracebacks
	Members []*Exception // those of a group, in the same form
}

// Exit is how a process ended.
type Exit struct {
	Code   int      // -1: a signal ended it
	Signal string   // "SIGSEGV"; empty: none
	Stderr []string // its last lines
}

// New makes an error of a reason. The verb %q cuts strings of more than 256 bytes. If an error among args has a private
// text, the new error's [Error.PublicText] leaves that text out.
func New(r Reason, format string, args ...any) *Error {
	shorten(args)
	e := &Error{Reason: r, Message: fmt.Sprintf(format, args...)}
	if public := withPublic(args); public != nil && r != StartFailed && r != InvalidResult {
		e.Public = fmt.Sprintf(format, public...)
	} else if mayQuoteStart(r) {
		e.Public = e.Message
	}
	return e
}

// Wrap makes an error of a reason with a cause, which errors.Is and errors.As
// find and which doesn't cross the wire except as text. Its texts are made as by [New].
func Wrap(r Reason, cause error, format string, args ...any) *Error {
	return New(r, "%v: %v", MessageOf(New(r, format, args...)), cause).Because(cause)
}

// Because sets the cause of e, and returns e. errors.Is and errors.As find the cause, but its
// text isn't part of e's, and it doesn't cross the wire.
func (e *Error) Because(cause error) *Error {
	e.cause = cause
	return e
}

// Error is one line: what happened, where, and what to do.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.text())
	b.WriteString(e.Faults.beyond(e.Message))
	if w := e.Where.String(); w != "" {
		b.WriteString(" (" + w + ")")
	}
	if frames := e.Diagnosis.OwnFrames(); len(frames) > 0 {
		b.WriteString("; it was at " + frames[len(frames)-1].String())
	}
	if e.MayHaveRun {
		b.WriteString("; it may have run")
	}
	if e.Hint != "" {
		b.WriteString("; " + e.Hint)
	}
	return b.String()
}

func (e *Error) text() string {
	if e.Message == "" {
		return string(e.Reason)
	}
	return string(e.Reason) + ": " + e.Message
}

// Unwrap gives the class and the cause.
func (e *Error) Unwrap() []error {
	class := e.class
	if t, ok := rowOf(e.Reason); ok {
		class = t.class
	}
	if class == nil {
		class = ErrInternal
	}
	if e.cause == nil {
		return []error{class}
	}
	return []error{class, e.cause}
}

// At fills those fields of Where that are still empty, with the beginning of what is too long
// for a name, and returns e.
func (e *Error) At(w Where) *Error {
	fill := func(dst *string, src string) {
		if *dst == "" {
			*dst = cut(src)
		}
	}
	fill(&e.Where.Node, w.Node)
	fill(&e.Where.Pool, w.Pool)
	fill(&e.Where.Worker, w.Worker)
	fill(&e.Where.Session, w.Session)
	fill(&e.Where.Tool, w.Tool)
	fill(&e.Where.Call, w.Call)
	return e
}

// String names what is known: "pool ml, worker ml-1, tool predict".
func (w Where) String() string {
	var parts []string
	for _, p := range [][2]string{
		{"node", w.Node}, {"pool", w.Pool}, {"worker", w.Worker}, {"session", w.Session}, {"tool", w.Tool}, {"call", w.Call},
	} {
		if p[1] != "" {
			parts = append(parts, p[0]+" "+p[1])
		}
	}
	return strings.Join(parts, ", ")
}

// String is "exit code 3" or "signal SIGSEGV".
func (x Exit) String() string {
	if x.Signal != "" {
		return "signal " + x.Signal
	}
	return fmt.Sprintf("exit code %d", x.Code)
}

func deadlineClass() error  { return context.DeadlineExceeded }
func cancelledClass() error { return context.Canceled }
