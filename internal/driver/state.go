package driver

import "context"

// A StateRegistry is a [Registry] that also keeps a small state for each session: keys,
// values and their versions. The state outlives the session's worker and its owner.
// drivertest.TestStateRegistry is its contract as a test.
type StateRegistry interface {
	// State returns a session's state. It's read from memory; the values must not be
	// changed. Errors: session_not_found; session_expired.
	State(ctx context.Context, id SessionID) (map[string]StateValue, error)
	// SetState makes all changes or none, and returns the version that the changed keys
	// have now. It blocks until they are as durable as the registry makes them. epoch is
	// the session's, as the caller knows it. A state has at most 64 keys of 1 to 256 bytes,
	// values of at most 4 KiB, and 64 KiB in all. Errors: fenced when the session has
	// another epoch; conflict when a key has another version; payload_too_large;
	// invalid_arguments; session_not_found; session_expired; those of a write.
	SetState(ctx context.Context, id SessionID, epoch uint64, changes ...StateChange) (version uint64, err error)
}

// StateValue is the value of a key in a session's state.
type StateValue struct {
	Bytes   []byte
	Version uint64 // grows with each change
}

// StateChange changes one key of a session's state.
type StateChange struct {
	Key      string
	Value    []byte // at most 4 KiB
	Delete   bool   // delete the key instead of setting it
	Expected uint64 // the version that the key must have, if Compare; zero: the key must not exist
	Compare  bool
}
