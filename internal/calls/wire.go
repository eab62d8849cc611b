package calls

import (
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Every operation travels as a driver.Request. One that runs nothing names the tool driver.Result, which
// a host without ids refuses. Released clients and nodes read these spellings, so none may change.

// The actions beside those of package driver.
const (
	actionDelivered  driver.JobAction = "delivered"
	actionExpect     driver.JobAction = "expect"
	actionExpectNone driver.JobAction = "expect none"
	// actionMove is followed by the ticket of the job's claim.
	actionMove = "move "
)

// The payloads of requests without arguments. The digits are values both in JSON and in msgpack.
const (
	payloadNone     = "0"
	payloadToRead   = "1"
	payloadEmptyMap = "\x80"
)

// OpOf returns the operation that a request spells.
func OpOf(r *driver.Request) Op {
	switch {
	case r.Tool != driver.Result:
		return opOfTool(r)
	case r.Job != "":
		return opOfAction(r.Job)
	case !r.Named:
		return Resume
	case string(r.Payload) == payloadNone:
		return Locate
	}
	return Fetch
}

func opOfTool(r *driver.Request) Op {
	if !r.Named {
		return Run
	}
	if r.Job == driver.JobStart {
		return StartJob
	}
	if _, isMove := movedTicket(r.Job); isMove {
		return TakeJob
	}
	return RunOnce
}

func opOfAction(action driver.JobAction) Op {
	switch action { //nolint:exhaustive // an unknown action changes nothing, like Look
	case driver.JobStart:
		return JoinJob
	case driver.JobCancel:
		return Cancel
	case actionDelivered:
		return MarkDelivered
	case actionExpect:
		return ExpectJobs
	case actionExpectNone:
		return ExpectNoJobs
	}
	return Look
}

// Ask spells Fetch, Locate, Look, Cancel or MarkDelivered for the call with an id.
func Ask(op Op, id string) driver.Request {
	r := driver.Request{Tool: driver.Result, CallID: id, Named: true, Payload: []byte(payloadEmptyMap)}
	switch op { //nolint:exhaustive // the others need more than an id, and have their own functions
	case Locate:
		r.Stream, r.Payload = true, []byte(payloadNone)
	case Look:
		r.Job = driver.JobLook
	case Cancel:
		r.Job = driver.JobCancel
	case MarkDelivered:
		r.Job = actionDelivered
	}
	return r
}

// Announce spells ExpectJobs or ExpectNoJobs.
func Announce(op Op, session driver.SessionID) driver.Request {
	r := driver.Request{Tool: driver.Result, CallID: string(session), Named: true, Payload: []byte(payloadNone), Job: actionExpect}
	if op == ExpectNoJobs {
		r.Job = actionExpectNone
	}
	return r
}

// Announced returns the session of [Announce].
func Announced(r *driver.Request) driver.SessionID { return driver.SessionID(r.CallID) }

// AsJob spells StartJob for a call with an id.
func AsJob(r driver.Request) driver.Request {
	r.Job, r.Named = driver.JobStart, true
	return r
}

// AsMovedJob spells TakeJob for a job whose claim has a ticket.
func AsMovedJob(r driver.Request, ticket uint64) driver.Request {
	r.Job = driver.JobAction(actionMove + strconv.FormatUint(ticket, 10))
	return r
}

// MovedJob is the inverse of [AsMovedJob].
func MovedJob(r driver.Request) (job driver.Request, ticket uint64) {
	ticket, _ = movedTicket(r.Job)
	return AsJob(r), ticket
}

func movedTicket(action driver.JobAction) (ticket uint64, isMove bool) {
	text, isMove := strings.CutPrefix(string(action), actionMove)
	if !isMove {
		return 0, false
	}
	ticket, err := strconv.ParseUint(text, 10, 64)
	return ticket, err == nil
}

// Resumption returns the request that follows r after the loss of its host. A call is asked for by Resume, and
// so never runs twice. Every other operation can be repeated as it is.
func Resumption(r driver.Request) driver.Request {
	if op := OpOf(&r); op != Run && op != RunOnce {
		return r
	}
	r.ResumedTool, r.ResumedNamed = r.Tool, r.Named
	r.Tool, r.Named, r.Idempotent = driver.Result, false, true
	if !r.ResumedNamed { // Only a named call's arguments are compared, since another call may have that id.
		r.Payload, r.MorePayload = []byte(payloadNone), nil
	}
	return r
}

// AsOnlooker turns a Resume into a Fetch or a Locate, so that the call goes on when this reader leaves.
func AsOnlooker(resumption driver.Request) driver.Request {
	resumption.Named = true
	return resumption
}

// Search returns the request by which a node has another node do r, if that node has the call. It runs nothing.
// hasClaim says that the sender has seen a claim of the id.
func Search(r *driver.Request, hasClaim bool) driver.Request {
	return driver.Request{
		Tool: driver.Result, CallID: r.CallID, Payload: []byte(payloadToRead), Named: !OpOf(r).Owns(), Job: r.Job,
		Stream: r.Stream, Skip: r.Skip, Resumable: r.Resumable, ResumedTool: r.ResumedTool, ResumedNamed: hasClaim, Identity: r.Identity,
	}
}

// HasSeenClaim returns hasClaim of a [Search].
func HasSeenClaim(search *driver.Request) bool { return search.ResumedNamed }

// MeantTool returns the tool of the call that a request is about; empty: any.
func MeantTool(r *driver.Request) string {
	if r.Tool == driver.Result {
		return r.ResumedTool
	}
	return r.Tool
}

// isOfAsking reports whether e is the error of the search for a call. The error of the call itself names its own tool.
func isOfAsking(e *errdefs.Error) bool { return e.Where.Tool == driver.Result }

// originJob marks the error of [JobMoved].
const originJob errdefs.Origin = "job"

// JobMoved returns the error that has the readers of a job look for it again. The job has given nothing yet.
func JobMoved() error {
	e := errdefs.New(errdefs.SessionMoved, "the job has moved to another node with its session")
	e.Origin = originJob
	return e
}

// HasJobMoved reports whether err is that of [JobMoved], from this node or another.
func HasJobMoved(err error) bool {
	e := errdefs.Of(err)
	return e != nil && e.Reason == errdefs.SessionMoved && e.Origin == originJob
}
