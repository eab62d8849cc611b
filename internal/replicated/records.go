package replicated

import (
	"context"
	"math"
)

// The limits are part of the registry's rules, so all nodes have the same ones.
const (
	MaxRecordName  = 256      // bytes of a table's name, and of a key
	MaxRecordValue = 64 << 10 // bytes of a value
	MaxTable       = 16 << 20 // bytes of one table's records
)

// The versions that a write may expect beside a record's own.
const (
	Absent     uint64 = 0              // there is no such record
	AnyVersion uint64 = math.MaxUint64 // whatever is there
)

// The tables that a restore knows. It moves the records of Tokens to SuspendedTokens, since a backup lacks later revocations.
const (
	Tokens          = "tokens"
	SuspendedTokens = "suspended-tokens"
)

// Record is one value of a table.
type Record struct {
	Key     string
	Value   []byte // shared: it must not be changed
	Version uint64 // grows with each write
}

// RecordStore is a node's access to the records. It's safe for concurrent use.
//
// Reads come from this node's memory, and never block. A node that hasn't caught up since its start
// shows its last snapshot, which may be older than what it showed before it ended.
//
// A write blocks until a majority has it and this node shows it. Its errors are conflict for another
// version than the expected one, payload_too_large, queue_full for a full table, version_mismatch while
// a node runs an older program, no_quorum, outcome_unknown, disk_full, deadline and cancelled.
type RecordStore interface {
	// Get finds a record.
	Get(table, key string) (Record, bool)
	// List returns a table's records, sorted by key.
	List(table string) []Record
	// Changed returns a channel that is closed at the table's next change. Take it before reading.
	Changed(table string) <-chan struct{}
	// Put writes a record that has the expected version, and returns the new version.
	Put(ctx context.Context, table, key string, value []byte, expected uint64) (uint64, error)
	// Delete removes a record that has the expected version.
	Delete(ctx context.Context, table, key string, expected uint64) error
}
