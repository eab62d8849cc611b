package driver

import (
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Rank orders affinities from the weakest, 0, to the strictest. It's -1 for an unknown one.
func (a Affinity) Rank() int {
	switch a {
	case "", AffinityHint:
		return 0
	case AffinityHome:
		return 1
	case AffinityStrictQueue:
		return 2
	case AffinityStrictFailFast:
		return 3
	}
	return -1
}

// Valid reports whether a is a known affinity. The empty affinity is valid.
func (a Affinity) Valid() bool { return a.Rank() >= 0 }

// Strict returns a if it's a strict affinity, under which a session is lost with its home. It
// returns the empty affinity if the session can go on at another worker.
func (a Affinity) Strict() Affinity {
	if a.Rank() > AffinityHome.Rank() {
		return a
	}
	return ""
}

// Validate fails with invalid_arguments for an unknown affinity. The empty one is valid.
func (a Affinity) Validate() error {
	if a.Valid() {
		return nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "affinity %q is none of hint, home, strict_queue and strict_fail_fast", names.Cut(string(a)))
	e.Path = "affinity"
	return e
}

// Asked returns the affinity of a call in a session of affinity a. That is the affinity that the
// call asks for, or the session's if it asks for none. Asked fails when the session is strict and
// the call asks for a weaker affinity. In a session of AffinityHome, a call that asks for
// AffinityHint waits for its home all the same.
func (a Affinity) Asked(call Affinity) (Affinity, error) {
	switch {
	case call == "", call == AffinityHint && a == AffinityHome:
		return a, nil
	case call.Rank() < a.Rank():
		e := errdefs.New(errdefs.InvalidArguments, "the session is %s, and a call may only be stricter, not %s", a, call)
		e.Path = "affinity"
		return "", e
	}
	return call, nil
}

// Affinity says what happens to a session's call when the session's home is busy or gone.
type Affinity string

// The affinities, from the weakest to the strictest. A call may ask for a stricter one than
// its session's, never for a weaker one.
const (
	AffinityHint           Affinity = "hint"             // the call runs on any free worker
	AffinityHome           Affinity = "home"             // the call waits for its home; a session whose home is gone gets another one
	AffinityStrictQueue    Affinity = "strict_queue"     // the call waits for its home, and fails once that is gone
	AffinityStrictFailFast Affinity = "strict_fail_fast" // the call fails with worker_busy
)
