package calls

import (
	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// A test follows each field of a driver.Request through each door, and fails for a new field until that is listed there.

// FromOptions returns the request of a Go caller. The door adds the payload, and how it reads the call.
func FromOptions(tool string, o snakepit.CallOptions) driver.Request {
	return driver.Request{
		Tool:         tool,
		Pool:         o.Pool,
		Session:      driver.SessionID(o.Session),
		MustExist:    o.MustExist,
		Idempotent:   o.Idempotent,
		Input:        o.Input != nil,
		Metadata:     o.Metadata,
		Caller:       o.Caller,
		Priority:     driver.Priority(o.Priority),
		Affinity:     driver.Affinity(o.Affinity),
		Concurrent:   o.Concurrent,
		Availability: driver.Availability(o.Availability),
		Tables:       true,
		Declared:     o.Declared,
		CallID:       o.CallID,
		Named:        o.CallID != "",
	}
}

// ToWire returns the invocation of a request. The payload, Stream and Input travel beside it.
func ToWire(r driver.Request) *snakepitv1.Invocation {
	// A priority outside the range stays outside, so that the host refuses it.
	priority := min(max(r.Priority, driver.PriorityLow-1), driver.PriorityHigh+1)
	return &snakepitv1.Invocation{
		Tool:          r.Tool,
		Pool:          r.Pool,
		Session:       string(r.Session),
		MustExist:     r.MustExist,
		Idempotent:    r.Idempotent,
		Metadata:      r.Metadata,
		Caller:        r.Caller,
		Priority:      int32(priority), //nolint:gosec // bounded above
		Affinity:      string(r.Affinity),
		Concurrent:    r.Concurrent,
		Availability:  string(r.Availability),
		Tables:        r.Tables,
		Declared:      r.Declared,
		OtherNodes:    r.OtherNodes,
		CallId:        r.CallID,
		Named:         r.Named,
		Resumable:     r.Resumable,
		Skip:          r.Skip,
		ResumedTool:   r.ResumedTool,
		ResumedNamed:  r.ResumedNamed,
		RequiresInput: r.RequiresInput,
		Replica:       r.Replica,
	}
}

// FromWire is the inverse of [ToWire].
func FromWire(inv *snakepitv1.Invocation, payload []byte) driver.Request {
	return driver.Request{
		Tool:          inv.GetTool(),
		Payload:       payload,
		Pool:          inv.GetPool(),
		Session:       driver.SessionID(inv.GetSession()),
		MustExist:     inv.GetMustExist(),
		Idempotent:    inv.GetIdempotent(),
		Metadata:      inv.GetMetadata(),
		Caller:        inv.GetCaller(),
		Priority:      driver.Priority(inv.GetPriority()),
		Affinity:      driver.Affinity(inv.GetAffinity()),
		Concurrent:    inv.GetConcurrent(),
		Availability:  driver.Availability(inv.GetAvailability()),
		Tables:        inv.GetTables(),
		Declared:      inv.GetDeclared(),
		OtherNodes:    inv.GetOtherNodes(),
		CallID:        inv.GetCallId(),
		Named:         inv.GetNamed(),
		Resumable:     inv.GetResumable(),
		Skip:          inv.GetSkip(),
		ResumedTool:   inv.GetResumedTool(),
		ResumedNamed:  inv.GetResumedNamed(),
		RequiresInput: inv.GetRequiresInput(),
		Replica:       inv.GetReplica(),
	}
}
