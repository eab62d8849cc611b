package driver

import (
	"bytes"

	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Request says what to run. The call's deadline is its context's.
type Request struct {
	Tool       string
	Payload    []byte    // the arguments: a msgpack map (proto/values); the caller must not change it until the call has ended
	Pool       string    // empty: the session's pool, else the only one that has the tool
	Session    SessionID // empty: none; a session that doesn't exist is opened
	MustExist  bool      // fail with session_not_found or session_expired instead of opening a session
	Idempotent bool      // the call may run again, once, when its worker died before it gave anything; not with Input
	Stream     bool      // the caller takes chunks
	Input      bool      // the caller sends chunks
	Metadata   map[string]string
	// Caller names the party that shares the pool's slots fairly with other callers. Empty:
	// the session, else all calls that name neither count as one caller. At most 256 bytes.
	Caller   string
	Priority Priority
	Affinity Affinity // empty: the session's; else at least as strict as that
	// Concurrent opens a session whose calls don't wait for each other. It has no effect on
	// a session that exists.
	Concurrent bool
	// Availability is that of a session which this call opens; empty: strict.
	Availability Availability
	// Tables says that the caller reads data frames as tables (proto/VALUES.md), not as maps.
	Tables bool
	// Declared says that the serializers which are only for JSON run too.
	Declared bool
	// Form is a wish that doesn't travel to other nodes. The caller also takes plain values.
	Form Form
	// RequiresInput says that a call without Input is refused if its tool takes chunks. Otherwise
	// such a tool reads an empty stream.
	RequiresInput bool
	// OtherNodes says that the caller can call other nodes of the cluster. A node that can't serve
	// a session then says so at once, instead of waiting until it can.
	OtherNodes bool
	// Awaited says that the caller calls Recv right after Open, and until the call has ended. A short
	// call then needs no goroutine, and may be prefetched by its pool's AutoPrefetch.
	Awaited bool
	// InPlace says that the caller takes a result with Message.Release.
	InPlace bool
	// MorePayload are further parts of Payload. They are read only during Open and Recv, and
	// reach a worker without being joined.
	MorePayload [][]byte
	// CallID is the call's id, of at most 256 bytes; empty: the host makes one. Not with Input.
	CallID string
	// Named says that CallID is an idempotency key. With the tool [Result], it says that the call
	// goes on when this caller leaves.
	Named bool
	// Resumable says that the caller will ask the next host for the call, so the call goes on when
	// this host ends.
	Resumable bool
	// Skip and ResumedTool are for the tool [Result]: how many chunks the caller has already, and
	// which tool it had called.
	Skip        uint64
	ResumedTool string
	// ResumedNamed says that the call for which [Result] asks had an idempotency key. Payload then has
	// that call's arguments.
	ResumedNamed bool
	// Identity is who has made the call, as its door has verified it (proto/LANE.md). Empty: the host's
	// own program or user.
	Identity string
	// Replica names the client that has made the call, if that client offers host tools. The host tools that the call
	// needs run there, if it offers them.
	Replica string
	// Job is empty for an ordinary call.
	Job JobAction
}

// PayloadSize is the number of bytes in Payload and MorePayload.
func (r Request) PayloadSize() int {
	size := len(r.Payload)
	for _, part := range r.MorePayload {
		size += len(part)
	}
	return size
}

// Joined is the request with all of its arguments in Payload.
func (r Request) Joined() Request {
	if len(r.MorePayload) > 0 {
		parts := append([][]byte{r.Payload}, r.MorePayload...)
		r.Payload = bytes.Join(parts, nil)
		r.MorePayload = nil
	}
	return r
}

// Form says what a worker may answer in the place of a plain value. The package forms reads those answers.
type Form int32

// The forms. The run of a call with an idempotency key has the form that the host chooses, whatever its callers ask for.
const (
	// FormJSON says that the caller reads only JSON, so the worker may write that itself.
	FormJSON Form = 1
	// FormBoth says that the caller keeps the answers for others, and takes them with all their forms.
	FormBoth Form = 2
)

// Priority is a call's class. Waiting calls of a higher class go first, but those of a
// lower class aren't starved.
type Priority int

// The priorities.
const (
	PriorityLow    Priority = -1
	PriorityNormal Priority = 0
	PriorityHigh   Priority = 1
)

// Validate fails with invalid_arguments or invalid_tool_name for a request that can't be run.
func (r Request) Validate() error {
	if err := names.CheckTool(r.Tool); err != nil {
		return err
	}
	if r.Session != "" || r.MustExist {
		if err := ValidateSessionID(r.Session); err != nil {
			return err
		}
	}
	if err := names.CheckMetadata(r.Metadata); err != nil {
		return err
	}
	if err := r.validateID(); err != nil {
		return err
	}
	return r.validateOrder()
}

func (r Request) validateID() error {
	if r.CallID == "" && !r.Named && !r.Resumable && r.Tool != Result {
		return nil
	}
	if err := names.CheckID("call", r.CallID); err != nil {
		return err
	}
	if r.Input {
		return errdefs.New(errdefs.InvalidArguments, "a call that sends chunks can't have an id: they aren't kept")
	}
	return nil
}

// validateOrder checks the fields that say when and where the call runs.
func (r Request) validateOrder() error {
	if r.Caller != "" {
		if err := names.CheckID("caller", r.Caller); err != nil {
			return err
		}
	}
	if r.Replica != "" {
		if err := names.CheckID("replica", r.Replica); err != nil {
			return err
		}
	}
	if err := r.Affinity.Validate(); err != nil {
		return err
	}
	if err := r.Availability.Validate(); err != nil {
		return err
	}
	switch {
	case r.Session == "" && (r.Affinity != "" || r.Concurrent || r.Availability != ""):
		e := errdefs.New(errdefs.InvalidArguments, "an affinity, an availability, or concurrent, without a session")
		e.Hint = "name the session"
		return e
	case r.Priority < PriorityLow || r.Priority > PriorityHigh:
		return errdefs.New(errdefs.InvalidArguments, "priority %d isn't %d to %d", r.Priority, PriorityLow, PriorityHigh)
	}
	return nil
}

// ValidateSessionID refuses an id that isn't 1 to 256 bytes of UTF-8.
func ValidateSessionID(id SessionID) error {
	if err := names.CheckID("session", string(id)); err != nil {
		return err
	}
	return nil
}

// MaxErasedSessions is how many sessions one request may erase.
const MaxErasedSessions = 1000
