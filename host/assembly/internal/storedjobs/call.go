package storedjobs

import (
	"bytes"
	"encoding/json"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// storedCall is jobstore.New.Call: one line of this as JSON, and then the arguments. It's a part of the store's format.
type storedCall struct {
	Call     jobwire.Submission `json:"call"`
	Identity string             `json:"identity,omitempty"` // never a secret
	Tables   bool               `json:"tables,omitempty"`
	Declared bool               `json:"declared,omitempty"`
	// IsCallers says that the caller itself has sent the arguments. Those of a tool may have its secrets.
	IsCallers bool `json:"callers,omitempty"`
	// Opened is when the job's session was opened; zero: it didn't exist at the submission.
	Opened int64 `json:"opened,omitempty"`
	// Types is the tool's tooltypes.Digest at the submission; zero: it isn't known, as for a job of version 1.2.
	Types uint64 `json:"types,omitempty"`
}

func (c storedCall) encode() []byte {
	s := c.Call
	c.Call = jobwire.Submission{ // The store has the plan.
		Tool: s.Tool, Pool: s.Pool, Session: s.Session, MustExist: s.MustExist, Metadata: s.Metadata,
		Caller: s.Caller, Priority: s.Priority, Affinity: s.Affinity, Concurrent: s.Concurrent,
	}
	line, _ := json.Marshal(c) // Each field has an encoding.
	return append(append(line, '\n'), s.Args...)
}

func decodeCall(encoded []byte) (c storedCall, err error) {
	line, args, _ := bytes.Cut(encoded, []byte("\n"))
	if err := json.Unmarshal(line, &c); err != nil {
		return c, errdefs.Wrap(errdefs.Internal, err, "read the job's call")
	}
	c.Call.Args = args
	return c, nil
}

// request has no id. Tables and Declared count only for a worker that gives one form. For a token's job that is
// the declared form, whichever host has stored the job.
func (c storedCall) request() driver.Request {
	s := c.Call
	return driver.Request{
		Tool: s.Tool, Payload: s.Args, Pool: s.Pool, Session: driver.SessionID(s.Session), MustExist: s.MustExist, Metadata: s.Metadata,
		Caller: s.Caller, Priority: driver.Priority(s.Priority), Affinity: driver.Affinity(s.Affinity), Concurrent: s.Concurrent,
		Tables: c.Tables, Declared: c.Declared || identity.Decode(c.Identity).HasRole(), Identity: c.Identity,
	}
}
