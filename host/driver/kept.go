package driver

import (
	"time"
)

// Keep says why a call outlives its host.
type Keep int32

// The reasons; zero: it doesn't.
const (
	KeepResumable Keep = 1 // its caller asks the next host for it
	KeepNamed     Keep = 2 // its id is an idempotency key
)

// A Keeper is a worker whose calls can outlive their host.
type Keeper interface {
	// Keeps reports whether the worker's calls can outlive their host. The answer never changes.
	Keeps() bool
	// TakeKept lists the calls of earlier hosts, once. The list has every call that began after since.
	TakeKept() (calls []KeptCall, since time.Time)
}

// Keeps reports whether the calls of a worker can outlive their host.
func Keeps(w Worker) bool {
	k, ok := w.(Keeper)
	return ok && k.Keeps()
}

// KeptCall is a call of an earlier host. An Invocation with Resume goes on with it.
type KeptCall struct {
	ID, Tool    string
	Session     SessionID
	Stream      bool
	Named       bool
	Running     bool      // it has a slot
	Until       time.Time // its deadline if it runs, else when its result expires
	FirstChunk  uint64    // how many of its first chunks are gone
	Digest, Run uint64    // as in its Invocation; zero: not known
	Stay        uint64    // of the session's memory that may have changes of the call which no checkpoint has; zero: none

	// IsDeclared and IsWhole say whether its Invocation had Declared. With neither, the worker doesn't know.
	IsDeclared, IsWhole bool
}

// A LossRecorder is a launcher that knows, across hosts, when a worker last took its calls with it.
type LossRecorder interface {
	// LastLoss returns when a worker last took its calls with it, as known at this host's start.
	LastLoss() time.Time
	// ExpectLoss makes the end of this host count as a loss. It writes to the disk.
	ExpectLoss()
}
