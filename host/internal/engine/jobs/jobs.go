// Package jobs lets a door ask for a job's state, read it and cancel it. A job is a stored one, or the named call of an MCP
// task, which package callids runs.
package jobs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Phase says how far a job has come.
type Phase string

// The phases.
const (
	Queued    Phase = "queued"
	Running   Phase = "running"
	Done      Phase = "done"
	Failed    Phase = "failed"
	Cancelled Phase = "cancelled"
)

// lookTimeout bounds a request for a state. It outlasts the wait for a node that is away.
const lookTimeout = 50 * time.Second

// markTimeout bounds [Door.MarkDelivered].
const markTimeout = time.Second

// stateMark begins an encoded state. No value begins with this byte.
const stateMark = "\xc1"

// State describes a job. It travels between nodes, so its fields keep their names.
type State struct {
	ID         string `msgpack:"-"` // as the caller knows it
	Phase      Phase
	Tool       string
	Stream     bool // the result must be read as a stream
	Progress   *driver.Progress
	Ended      time.Time // zero: not known
	IsStopping bool      // it's cancelled, and its tool hasn't stopped yet
	Digest     uint64    // tells the call from another one that gets its id later; zero: not known
	// Stored describes a stored job, under the host's names for its id and session; nil: the job is a named call.
	Stored *jobwire.Job `msgpack:",omitempty"`
}

// HasEnded reports whether the job's result or error can be read without waiting.
func (s State) HasEnded() bool { return s.Phase != Queued && s.Phase != Running }

// Encode returns the payload that answers an operation on a job.
func (s State) Encode() []byte {
	data, _ := msgpack.Marshal(s) // every field has an encoding
	return append([]byte(stateMark), data...)
}

// PhaseAfter returns the phase of a job that has ended with err, which may be nil.
func PhaseAfter(err error) Phase {
	switch {
	case err == nil:
		return Done
	case errdefs.ReasonOf(err) == errdefs.Cancelled:
		return Cancelled
	}
	return Failed
}

// Door makes a call for the caller of ctx, and passes each of its messages on.
type Door func(ctx context.Context, r driver.Request, each func(driver.Message) error) error

// Start starts a job, or finds the call that has r.CallID. Without an id it makes one. The job has the
// deadline of ctx, or else stream_timeout, and outlives ctx. A refusal that comes at once is returned.
// The job keeps r.Payload, which the caller must never change again.
func (run Door) Start(ctx context.Context, r driver.Request) (State, error) {
	r.CallID = cmp.Or(r.CallID, rand.Text())
	return run.ask(ctx, calls.AsJob(r))
}

// Look returns a job's state. It fails with call_not_found.
func (run Door) Look(ctx context.Context, id string) (State, error) {
	return run.act(ctx, id, calls.Look)
}

// Cancel stops a job, and returns its state. It leaves a job that has ended as it is.
func (run Door) Cancel(ctx context.Context, id string) (State, error) {
	return run.act(ctx, id, calls.Cancel)
}

// Read passes on a job's progress, its chunks after the first skip, and its result, in the declared form. It blocks
// until the job or ctx ends, and never cancels the job.
func (run Door) Read(ctx context.Context, job State, skip uint64, each func(driver.Message) error) error {
	r := calls.Ask(calls.Fetch, job.ID)
	r.Stream, r.Skip, r.Declared = job.Stream, skip, true
	return run(ctx, r, each)
}

// MarkDelivered says that a job's caller has got its whole result, which may then give way to other
// results. Read doesn't say so, because doors also read in order to wait. If this fails, the result stays.
func (run Door) MarkDelivered(ctx context.Context, id string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), markTimeout)
	defer cancel()
	_, _ = run.act(ctx, id, calls.MarkDelivered)
}

func (run Door) act(ctx context.Context, id string, op calls.Op) (State, error) {
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	return run.ask(ctx, calls.Ask(op, id))
}

func (run Door) ask(ctx context.Context, r driver.Request) (State, error) {
	state, hasState := State{ID: r.CallID}, false
	err := run(ctx, r, func(m driver.Message) error {
		encoded, isState := bytes.CutPrefix(m.Payload, []byte(stateMark))
		if !isState {
			return nil
		}
		hasState = true
		return msgpack.Unmarshal(encoded, &state)
	})
	if err == nil && !hasState {
		err = errdefs.New(errdefs.Protocol, "the answer about a job has no state")
	}
	return state, err
}
