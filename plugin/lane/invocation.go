package lane

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// earlyAtMost and earlyShare are how much sooner than the host a worker ends a call that
	// is past its deadline. The worker's error says what the tool was doing, and has to arrive
	// before the host gives up by itself.
	earlyAtMost = 50 * time.Millisecond
	earlyShare  = 20 // a twentieth of the time that's left
)

// early returns how long before a call's deadline the worker should stop the call.
func early(left time.Duration) time.Duration {
	return max(min(earlyAtMost, left/earlyShare), 0)
}

// RequestOf converts the engine's call to a request for a lane; now is the present time.
func RequestOf(inv driver.Invocation, now time.Time) Request {
	return Request{
		Early: early(inv.Deadline.Sub(now)),
		ID:    inv.ID, Tool: inv.Tool, Session: string(inv.Session), Epoch: inv.Epoch, Away: inv.Away, Payload: inv.Payload, MorePayload: inv.MorePayload,
		Deadline: inv.Deadline, Stream: inv.Stream, Input: inv.Input, Metadata: inv.Metadata, Tables: inv.Tables, Revocable: inv.Revocable, InPlace: inv.InPlace,
		Declared: inv.Declared, Form: snakepitv1.Form(inv.Form),
		Identity: inv.Identity, State: inv.State, Keep: snakepitv1.Keep(inv.Keep), Digest: inv.Digest, Run: inv.Run, Resume: inv.Resume, Began: now,
	}
}

// InvocationOf converts a call that a worker makes to the host into the engine's form.
func InvocationOf(r Request) driver.Invocation {
	return driver.Invocation{
		ID: r.ID, Tool: r.Tool, Session: driver.SessionID(r.Session), Payload: r.Payload,
		Deadline: r.Deadline, Stream: r.Stream, Input: r.Input, Metadata: r.Metadata,
	}
}

// MessageOf converts a message of a call on a lane into the engine's form.
func MessageOf(m Message) driver.Message {
	out := driver.Message{Payload: m.Payload, Last: m.Last, Owned: m.Last, Release: m.Release}
	if p := m.Progress; p != nil {
		out.Progress = &driver.Progress{Done: p.Done, Total: p.Total, Message: p.Message}
	}
	return out
}
