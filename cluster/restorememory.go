package cluster

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// restoredMemory is what a restore has taken of a backup's memory.
type restoredMemory struct {
	isInBackup bool
	imported   checkpoint.Imported
}

// importMemory reads the rest of a backup, and stores the checkpoints of rows. The caller calls release once
// the registry has the rows.
func importMemory(ctx context.Context, b *backup, store checkpoint.Archiver, rows []*fsm.Session) (restoredMemory, error) {
	if b.archive == nil {
		return restoredMemory{}, nil
	}
	if store == nil {
		e := errdefs.New(errdefs.InvalidArguments, "the backup includes the memory of sessions, and this restore has no store for it")
		e.Hint = "nothing was changed: use `snakepit cluster restore` or `snakepit sessions restore`"
		return restoredMemory{}, e
	}
	var wanted []checkpoint.Hash
	for _, row := range rows {
		if hasCheckpoint(row) {
			wanted = append(wanted, row.Memory.Manifest)
		}
	}
	imported, err := store.Import(ctx, b.archive, wanted)
	return restoredMemory{isInBackup: true, imported: imported}, err
}

func (m restoredMemory) release() {
	if m.isInBackup {
		m.imported.Release()
	}
}

// recordOf returns the record of a backup's session with its checkpoint as this node has stored it. It
// returns nil if the session has no record, or the backup lacks its memory.
func (m restoredMemory) recordOf(row *fsm.Session) *checkpoint.Record {
	if !m.isInBackup || row.Memory == nil {
		return nil
	}
	record := *row.Memory
	if !hasCheckpoint(row) {
		return &record
	}
	manifest, isStored := m.imported.Manifests[record.Manifest]
	if !isStored {
		return nil
	}
	record.Manifest, record.Nodes = manifest, m.imported.Nodes
	return &record
}
