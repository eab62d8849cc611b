// Package checkpoint has the contracts for the memory of sessions: the record that the registry keeps
// of it, and the store that has its checkpoints. host/internal/engine/durability/DESIGN.md shows how they
// work together.
package checkpoint

import (
	"crypto/sha256"
	"encoding/hex"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Hash is the SHA-256 of a chunk or of a manifest.
type Hash [sha256.Size]byte

// IsZero reports whether h names nothing.
func (h Hash) IsZero() bool { return h == Hash{} }

// String returns h in hexadecimal digits.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// MaxNodes is the limit for Record.Nodes.
const MaxNodes = 8

// NoNode is the only entry of Record.Nodes while the store finds the checkpoint on no node. No node has this id.
const NoNode = "none"

// NoWorker is Record.Worker from a failed load of the checkpoint until a worker has loaded it. No worker has this
// id, so earlier releases take it for a worker that has ended.
const NoWorker driver.WorkerID = "(unloadable)"

// Record is what the registry keeps of a session's memory. The zero value is that of a session that
// has never used its memory.
type Record struct {
	Number uint64 // grows with each SetMemory of the session

	// The last checkpoint.
	Manifest    Hash      // zero: there is none, and the memory is empty
	Patch       Patch     // makes the last checkpoint from that of Manifest, if they differ
	Size        int64     // in bytes
	TakenAt     time.Time // for display only
	Nodes       []string  // ids of the nodes that have it; empty on a host without other nodes
	StateDigest uint64    // of the keys and values of the session's state at that moment; a copy has other versions
	LeftOut     uint32    // how many keys couldn't be pickled

	// The live dict.
	Worker  driver.WorkerID // the worker that has loaded it last, or NoWorker
	Stay    uint64          // random; tells that dict from any other that a worker has under the session's id
	Asleep  bool            // no call has changed it since the checkpoint, and none will before the next SetMemory
	Sync    bool            // no call is answered before its checkpoint
	Failing bool            // the last attempt at a checkpoint of it has failed; for display only

	// The calls that the checkpoint lacks, because earlier workers were lost.
	Lost        uint64
	LostUnknown bool // further calls may be lost, which no host has counted
}

// Exists reports whether the session has used its memory.
func (r Record) Exists() bool { return r.Number != 0 }

// Version names a checkpoint: a manifest, and the digest of its patch.
type Version struct {
	Manifest Hash
	Patch    uint64
}

// Version returns the name of the last checkpoint. The same content may have several.
func (r Record) Version() Version { return Version{r.Manifest, r.Patch.Digest()} }

// IsUnloadable reports whether the last attempt to load the checkpoint has failed.
func (r Record) IsUnloadable() bool { return r.Worker == NoWorker }

// Row is a session with the record of its memory.
type Row struct {
	Record

	Session driver.SessionID
	Pool    string
	Home    driver.WorkerID
	Epoch   uint64
	Owner   string // the id of the session's node; empty on a host without other nodes
}

// IsUnsaved reports whether the session's worker has data that the last attempt at a checkpoint hasn't stored.
func (r *Row) IsUnsaved() bool {
	return r.Failing || (r.LeftOut > 0 && r.Worker != "" && r.Worker == r.Home)
}
