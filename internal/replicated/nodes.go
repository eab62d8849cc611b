package replicated

import "errors"

// ErrNoSpareVoter says why a node that has just joined isn't ready yet.
var ErrNoSpareVoter = errors.New("this node is new, and the live voters can't spare one yet")

// These tables have a record for some nodes, under the node's id. An older program keeps and ignores them.
const (
	Zones  = "node_zones"  // the value is the node's knob zone
	Drains = "node_drains" // an operator drains the node; the value is empty
)

// RecordReader finds records in this node's memory.
type RecordReader interface {
	Get(table, key string) (Record, bool)
}

// ZoneOf returns a node's zone; empty: it has none.
func ZoneOf(records RecordReader, node string) string {
	r, _ := records.Get(Zones, node)
	return string(r.Value)
}

// HasDrain reports whether an operator has begun to drain a node, and hasn't undone that.
func HasDrain(records RecordReader, node string) bool {
	_, exists := records.Get(Drains, node)
	return exists
}

// These kinds of a node's reports decide what the cluster's status promises.
const (
	ReportStoreFull    = "store_full"    // its store refuses writes
	ReportRepairFails  = "repair_fails"  // it can't make a copy that a checkpoint needs
	ReportDrainBlocked = "drain_blocked" // it drains, and sessions can't leave it
	ReportDrainWaits   = "drain_waits"   // it drains, and the text says what still runs there
)

// Drain says how far the drain of a node has come. It's empty for a node without a drain.
type Drain string

// The stages of a drain.
const (
	DrainMoving  Drain = "moving"  // sessions, copies or the leadership are on their way
	DrainBlocked Drain = "blocked" // something can't leave the node, or the cluster needs the node
	DrainDone    Drain = "done"    // the node may be switched off
)
