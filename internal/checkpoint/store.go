package checkpoint

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// Store keeps checkpoints on this node's disk, and their copies on other nodes. It removes a checkpoint
// by itself once no Row names it and its Origin can't be written any more. Workers reach it as
// proto/MEMORY.md says. It's safe for concurrent use.
type Store interface {
	// Prepare does ahead what the first Receive would do while a session's calls wait. Receive reports its errors.
	Prepare()
	// Receive blocks until a worker has sent a checkpoint, and that is on this node's disk.
	//
	// Errors: that of Upload.Ask; payload_too_large above Upload.Limit; disk_full, also above the store's
	// own limit; protocol for a chunk that doesn't have its hash; those of ctx.
	Receive(ctx context.Context, u Upload) (Stored, error)
	// MayPatch reports whether a row's checkpoint is as safe with its patch in the record as it would be in the store: its
	// manifest is whole here and has its copies, and the store would have room. It reads no file.
	MayPatch(of Row) bool
	// Fold applies a row's patch, and blocks until the result is a checkpoint on this node's disk. Its errors are those of Receive.
	Fold(ctx context.Context, of Row, as Origin, limit int64) (Stored, error)
	// Replicate blocks until the checkpoint has all its copies on the disks of other nodes, or no node takes a further
	// one. It fails if no other node has taken any. It prefers the nodes of the row, and then nodes that have the
	// row's pool. It returns the value for Record.Nodes, also with an error. A cluster's only member needs no copy.
	Replicate(ctx context.Context, manifest Hash, of Row) (nodes []string, err error)
	// ReplicateFrom is Replicate for a checkpoint that was received with Upload.To.
	ReplicateFrom(ctx context.Context, node string, manifest Hash, of Row) (nodes []string, err error)
	// CheckRoom asks another node whether its store has room for a row's checkpoint. It sends no chunk.
	//
	// Errors: disk_full, with the node's name; host_unreachable; not_found if no node has the checkpoint.
	CheckRoom(ctx context.Context, of Row, node string) error
	// Send blocks until another node has a row's checkpoint on its disk. Its errors are those of CheckRoom.
	Send(ctx context.Context, of Row, node string) error
	// Offer lets one worker read a row's checkpoint. It doesn't block. What this node lacks, or finds
	// damaged, is fetched from other nodes while the worker reads. A ticket that isn't used expires.
	Offer(of Row) (Ticket, error)
	// Has reports whether this node has all files of a checkpoint. It reads no chunk.
	Has(manifest Hash) bool
	// Room returns how many bytes the store holds, and how many it may hold; zero: any number.
	Room() (used, limit int64)
	// IsMajorityEnding reports whether so many nodes stop or are down that checkpoints may soon be impossible.
	IsMajorityEnding() bool
	// Discard removes a checkpoint from this node that was never passed to Registry.SetMemory.
	Discard(manifest Hash)
}

// Ticket admits one connection of a worker to the store.
type Ticket struct {
	Socket string
	Secret []byte
	// IsUnreadable reports whether the store has told the worker that it can't send the checkpoint. Only Offer sets it.
	IsUnreadable func() bool
}

// Origin is the one write by which a checkpoint can enter the registry. It's part of the manifest.
type Origin struct {
	Session driver.SessionID
	Epoch   uint64
	Number  uint64 // Record.Number
}

// Upload is a checkpoint that a worker is to send.
type Upload struct {
	Origin Origin
	Base   Hash  // the session's last checkpoint. The worker must send all chunks but those of Base
	Limit  int64 // bytes
	// To is the id of another node, whose disk takes the checkpoint in the place of this node's; empty: none.
	To string
	// Ask has the worker send the checkpoint, and blocks until the worker has ended that.
	Ask func(ctx context.Context, t Ticket) error
	// Taken is called once at most, as soon as further calls can't change the checkpoint.
	Taken func()
}

// Stored is a checkpoint on this node's disk.
type Stored struct {
	Manifest Hash // Upload.Base if nothing has changed
	Size     int64
	Written  int64     // bytes of the chunks that were new
	LeftOut  []LeftOut // at most 32
}

// Backlog is what a node that stops knows of the saves that the cluster's nodes have yet to make.
type Backlog struct {
	Hooks      map[string]int  // by node: the sessions of which only a save hook may have data
	HasWorkers map[string]bool // by node
	HookTime   time.Duration   // how long a save hook usually takes at most
	TimeLeft   time.Duration   // how much longer this node's stop may wait for saves
}

// LeftOutText begins the error of a call that has left values in its session's memory that can't be pickled.
const LeftOutText = "the tool has run, but these keys of the session's memory can't be pickled"

// LeftOut is a key that a checkpoint lacks, because its value can't be pickled.
type LeftOut struct {
	Key    string
	Reason string
}
