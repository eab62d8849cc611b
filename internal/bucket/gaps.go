package bucket

import (
	"context"
	"errors"
	"slices"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
)

// Gap is a session that a backup lists without its checkpoint.
type Gap struct {
	Session driver.SessionID
	From    string // the name of the newest backup that has its memory; empty: no backup has it that can be read
}

// filling is a backup's registry in which some sessions name the checkpoints of older backups.
type filling struct {
	registryFile

	checkpoints []checkpointLine
	sizes       map[string]int64 // of their chunks
}

// fillGaps looks in the older backups for the memory of each session that b lists without its checkpoint.
func (b *Backup) fillGaps(ctx context.Context, older *history) error {
	if b.index.HasMemory && b.Flaw == "" {
		return nil
	}
	if b.index.HasMemory { // A backup that wasn't to include memory has gaps only if an older one includes it.
		if err := b.findGaps(ctx); err != nil {
			return err
		}
	}
	for older.hasMore() && (b.filling == nil || slices.ContainsFunc(b.Gaps, Gap.isOpen)) {
		e, err := older.next(ctx)
		if err == nil && e.index != nil && e.HasMemory && !e.isAbandoned {
			err = b.fillFrom(ctx, e)
		}
		switch {
		case errors.Is(err, ErrArchived):
			b.unsearched = err
		case err != nil && !errors.Is(err, errNoChunk):
			return err
		}
	}
	return nil
}

func (g Gap) isOpen() bool { return g.From == "" }

// isFilled reports whether a session gets its memory from an older backup.
func (b *Backup) isFilled() bool { return b.filling != nil && len(b.filling.checkpoints) > 0 }

// findGaps sets b.Gaps and b.filling, once.
func (b *Backup) findGaps(ctx context.Context) error {
	if b.filling != nil {
		return nil
	}
	file, err := b.readRegistry(ctx)
	if err != nil {
		return err
	}
	isStored := map[string]bool{}
	err = b.eachStoredCheckpoint(ctx, func(line checkpointLine) { isStored[line.ID] = true })
	if err != nil {
		return err
	}
	for _, id := range file.registry.SessionIDs() {
		if c := checkpointOf(file.registry.Session(id)); c != "" && !isStored[c] {
			b.Gaps = append(b.Gaps, Gap{Session: id})
		}
	}
	b.filling = &filling{registryFile: file, sizes: map[string]int64{}}
	return nil
}

// fillFrom closes the gaps for which an older backup has a checkpoint.
func (b *Backup) fillFrom(ctx context.Context, e entry) error {
	if err := b.findGaps(ctx); err != nil {
		return err
	}
	if err := b.askForArchived(ctx, e.index); err != nil {
		return err
	}
	older := &Backup{Name: nameOf(e.key), chunks: b.chunks, index: e.index}
	file, err := older.readRegistry(ctx)
	if err != nil {
		return err
	}
	wanted := map[string][]*Gap{} // by the older checkpoint, which copies of a session share
	for i, gap := range b.Gaps {
		was := file.registry.Session(gap.Session)
		if gap.isOpen() && isSameSession(was, b.filling.registry.Session(gap.Session)) {
			wanted[checkpointOf(was)] = append(wanted[checkpointOf(was)], &b.Gaps[i])
		}
	}
	return older.eachStoredCheckpoint(ctx, func(line checkpointLine) {
		for _, gap := range wanted[line.ID] {
			gap.From = older.Name
			b.filling.add(file.registry.Session(gap.Session), line, e.index)
		}
	})
}

// isSameSession tells a session from an earlier one with its id, whose memory may be another caller's.
func isSameSession(was, now *fsm.Session) bool {
	return was != nil && was.OpenedAt.Equal(now.OpenedAt) && was.Pool == now.Pool
}

// checkpointOf returns a checkpointLine's ID; empty: the session has no checkpoint.
func checkpointOf(s *fsm.Session) string {
	if s.Memory == nil || s.Memory.Manifest.IsZero() {
		return ""
	}
	return s.Memory.Manifest.String()
}

// add gives a session the checkpoint that it had in the backup from. It keeps its newer state, and is told of a loss.
func (f *filling) add(was *fsm.Session, line checkpointLine, from *index) {
	row, record := *f.registry.Session(was.ID), *was.Memory
	record.Number, record.LostUnknown = max(record.Number, row.Memory.Number), true
	row.Memory = &record
	f.registry.ReplaceSession(row.ID, &row)
	f.checkpoints = append(f.checkpoints, line)
	for _, hash := range line.Chunks {
		f.sizes[hash] = from.Chunks[hash]
	}
}

// eachStoredCheckpoint passes use the checkpoints of which the bucket has all chunks.
func (b *Backup) eachStoredCheckpoint(ctx context.Context, use func(checkpointLine)) error {
	return b.silentDownload().eachCheckpoint(ctx, func(line checkpointLine) error {
		if b.stored.hasAll(b.index, line.Chunks) {
			use(line)
		}
		return nil
	})
}
