package cluster

import (
	"context"
	"fmt"
	"io"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/fsm/tables"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxPinTries is how many checkpoints of one session a backup tries, each newer than the last.
	maxPinTries = 16
	// maxReasons bounds BackupReport.Reasons.
	maxReasons = 10
)

// BackupWith is [Node.Backup] that includes the checkpoints of the sessions' memory, unless store is nil. It first
// has the sessions store what their hooks keep, unless save is nil. A save that fails is no error: the report says
// why, and after a restore that session's calls fail until someone accepts the loss.
//
// It pins all checkpoints before it writes. If a session's checkpoint is gone by then, the backup has the
// session as it is a moment later, with its newer state and checkpoint, or not at all if it was closed. A
// checkpoint that can't be read is no error: the backup has the session's state, and the report says why.
func (n *Node) BackupWith(ctx context.Context, w io.Writer, store checkpoint.Archiver, save checkpoint.SaveHookFunc) (checkpoint.BackupReport, error) {
	s, err := n.currentSnapshot(ctx)
	if err != nil {
		return checkpoint.BackupReport{}, err
	}
	if store == nil {
		dropPatches(s)
		return checkpoint.BackupReport{Lacking: len(withCheckpoints(s))}, writeBackup(ctx, w, s, n.ID(), backupFormat)
	}
	b := &memoryBackup{node: n, snapshot: s, export: store.Export(), unpinned: map[driver.SessionID]error{}, unsaved: map[driver.SessionID]error{}}
	defer b.export.Close()
	if save != nil {
		if err := b.addHookData(ctx, save); err != nil {
			return checkpoint.BackupReport{}, err
		}
	}
	return b.write(ctx, w)
}

// dropPatches takes the bytes of memories out of a backup that is to have none.
func dropPatches(s *fsm.Snapshot) {
	for _, has := range withCheckpoints(s) {
		row, record := *has, *has.Memory
		record.Patch = ""
		row.Memory = &record
		s.ReplaceSession(row.ID, &row)
	}
}

// memoryBackup is one run of BackupWith.
type memoryBackup struct {
	node     *Node
	snapshot *fsm.Snapshot
	export   checkpoint.Export
	unpinned map[driver.SessionID]error
	unsaved  map[driver.SessionID]error // the sessions whose hooks' data the backup lacks
}

func (b *memoryBackup) write(ctx context.Context, w io.Writer) (checkpoint.BackupReport, error) {
	for _, row := range withCheckpoints(b.snapshot) {
		if err := b.pin(ctx, row); err != nil {
			return checkpoint.BackupReport{}, err
		}
	}
	b.markUnsaved()
	if err := writeBackup(ctx, w, b.snapshot, b.node.ID(), formatWithMemory); err != nil {
		return checkpoint.BackupReport{}, err
	}
	unread, err := b.export.Write(ctx, w)
	if err != nil {
		return checkpoint.BackupReport{}, err
	}
	return b.report(unread), nil
}

// pin pins a session's checkpoint, or else a newer one, whose row it puts into the snapshot.
func (b *memoryBackup) pin(ctx context.Context, row *fsm.Session) error {
	for try := 1; hasCheckpoint(row); try++ {
		pinErr := b.export.Pin(ctx, memoryRegistry{b.node}.rowOf(row))
		if errdefs.ReasonOf(pinErr) != errdefs.NotFound {
			return pinErr
		}
		newer, err := b.readAgain(ctx, row.ID)
		if newer == nil {
			return err
		}
		if try == maxPinTries || tables.MemoryOrZero(newer.Memory).Manifest == row.Memory.Manifest {
			b.unpinned[row.ID] = pinErr
			return nil
		}
		b.snapshot.ReplaceSession(row.ID, newer)
		row = newer
	}
	return nil
}

// readAgain returns a session as it is now. If the session was closed, readAgain takes it out of the backup and returns nil.
func (b *memoryBackup) readAgain(ctx context.Context, id driver.SessionID) (*fsm.Session, error) {
	if err := b.node.Consistent(ctx); err != nil {
		return nil, err
	}
	now, missing := b.node.machine.Session(id)
	if missing != nil {
		b.snapshot.ReplaceSession(id, nil)
		return nil, nil //nolint:nilerr // a closed session is no failure of the backup
	}
	return now, nil
}

func (b *memoryBackup) report(unread map[checkpoint.Hash]error) (r checkpoint.BackupReport) {
	for _, id := range b.snapshot.SessionIDs() {
		row, err := b.snapshot.Session(id), b.unsaved[id]
		if err == nil && !hasCheckpoint(row) {
			continue
		}
		if err == nil {
			err = firstOf(b.unpinned[id], unread[row.Memory.Manifest])
		}
		if err == nil {
			r.Included++
			continue
		}
		r.Lacking++
		if len(r.Reasons) < maxReasons {
			r.Reasons = append(r.Reasons, fmt.Sprintf("session %q: %s", names.Cut(string(row.ID)), errdefs.Of(err).Message))
		}
	}
	return r
}

// withCheckpoints lists the sessions that have a checkpoint, by their ids.
func withCheckpoints(s *fsm.Snapshot) (rows []*fsm.Session) {
	for _, id := range s.SessionIDs() {
		if row := s.Session(id); hasCheckpoint(row) {
			rows = append(rows, row)
		}
	}
	return rows
}

func hasCheckpoint(row *fsm.Session) bool { return row.Memory != nil && !row.Memory.Manifest.IsZero() }
