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

// Keeper is the part of a [Worker] by which it and its calls outlive their host.
type Keeper interface {
	// Keeps reports whether the worker's calls can outlive their host. The answer never changes.
	Keeps() bool
	// TakeKept lists the calls of earlier hosts, once. The list has every call that began after since.
	TakeKept() (calls []KeptCall, since time.Time)
	// Leave lets go of the worker. Its lane ends, its process goes on, and waits for
	// another host to reattach. Calls under way end as if the host had died. Leave returns
	// once Done is closed; Err is nil then.
	Leave()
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
