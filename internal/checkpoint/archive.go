package checkpoint

import (
	"context"
	"io"
)

// Archiver writes checkpoints into a backup, and takes them from one. Its part of a backup is an archive.
type Archiver interface {
	// Export begins an archive. It doesn't block.
	Export() Export
	// Import reads an archive to its end, checks all of it, and stores the wanted checkpoints on this
	// node's disk. After an error it has kept nothing.
	//
	// Errors: invalid_arguments for an archive that is damaged or cut off; version_mismatch; disk_full.
	Import(ctx context.Context, from io.Reader, wanted []Hash) (Imported, error)
}

// Export is an archive that is being written. It's for one goroutine.
type Export interface {
	// Pin adds a row's checkpoint, and keeps it from being removed until Close, on whichever node has it.
	// It fails with not_found if no node that answers has the whole checkpoint. The pins on other nodes
	// end with ctx, so ctx must last until Close.
	Pin(ctx context.Context, of Row) error
	// Write writes the pinned checkpoints. It goes on after a checkpoint that can't be read, and returns
	// the reason in unread. err is that of w or of ctx.
	Write(ctx context.Context, w io.Writer) (unread map[Hash]error, err error)
	// Close ends the pins.
	Close()
}

// Imported has the checkpoints that were taken from an archive.
type Imported struct {
	// Manifests gives each wanted checkpoint that the archive had whole its new hash. The store has made
	// that manifest anew, so no node can have decided to remove it.
	Manifests map[Hash]Hash
	// Nodes is the value for Record.Nodes.
	Nodes []string
	// Release is called once, after the rows are written. Until then the store keeps the checkpoints.
	Release func()
}

// BackupReport says what a backup has of the sessions' memory.
type BackupReport struct {
	Included int      // sessions whose checkpoint is in the backup
	Lacking  int      // sessions whose checkpoint, or whose save hook's result, isn't in the backup
	Reasons  []string // for the first of those, if the backup was to include memory; each names its session
}
