package durability

import (
	"context"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// patchBudget is how many bytes the patches of a node's sessions may take in the registry, which each node has in its
	// memory and writes to its snapshots. From half of that on, the oldest are folded until a quarter is left.
	patchBudget = 32 << 20
	// foldPause is the least time between two searches for patches, each of which reads all records.
	foldPause = 5 * time.Second
)

// patchUse estimates the bytes of the patches of this node's sessions. It never counts too few for long: a session
// that ends or leaves counts until the next search.
type patchUse struct {
	bytes     atomic.Int64
	isFolding atomic.Bool
	notBefore time.Time // of the next search; only the goroutine that has set isFolding uses it
}

func (p *patchUse) add(bytes int) { p.bytes.Add(int64(bytes)) }

func (p *patchUse) areMany() bool { return p.bytes.Load() >= patchBudget/2 }

func (p *patchUse) isFull() bool { return p.bytes.Load() >= patchBudget }

// foldIfDue begins to move old patches from the registry to the store, if they take too much of it. It doesn't block.
func (k *Keeper) foldIfDue(ctx context.Context) {
	p := &k.patches
	if !p.areMany() || p.isFolding.Swap(true) {
		return
	}
	k.lifetime.Go(func() {
		defer p.isFolding.Store(false)
		if time.Now().Before(p.notBefore) {
			return
		}
		var folds errgroup.Group
		folds.SetLimit(sealsAtOnce)
		for _, id := range k.oldestPatches() {
			folds.Go(func() error { return k.fold(ctx, id) })
		}
		if err := folds.Wait(); err != nil {
			k.log.Debug("a patch stays in the registry", "error", err)
		}
		p.notBefore = time.Now().Add(foldPause)
	})
}

// oldestPatches counts the patches of this node's sessions anew, and lists the sessions whose patches are to be folded.
func (k *Keeper) oldestPatches() (due []driver.SessionID) {
	estimate := k.patches.bytes.Load()
	rows := slices.DeleteFunc(k.records.Rows(), func(r checkpoint.Row) bool { return r.Patch == "" || k.sessions.Find(r.Session) == nil })
	slices.SortFunc(rows, func(a, b checkpoint.Row) int { return b.TakenAt.Compare(a.TakenAt) })
	var bytes int64
	for i := range rows {
		bytes += int64(len(rows[i].Patch))
		if bytes > patchBudget/4 {
			due = append(due, rows[i].Session)
		}
	}
	k.patches.bytes.Add(bytes - estimate)
	return due
}

// fold gives a session's checkpoint files of its own, and takes its patch out of the record. It skips a session that is
// busy, or whose worker may be about to read the present files.
func (k *Keeper) fold(ctx context.Context, id driver.SessionID) error {
	s, m := k.sessions.Find(id), k.tryLock(id)
	if m == nil {
		return nil
	}
	defer m.unlock()
	row, _ := k.records.Row(id)
	if s == nil || row.Patch == "" || len(s.Grants()) > 0 {
		return nil
	}
	at := s.State()
	if d := m.dict.Load(); !at.IsOpen || (d != nil && d.failedWrite != nil) {
		return nil
	}
	if err := k.sessions.Owns(at.Record); err != nil {
		return err
	}
	row.Epoch = at.Record.Epoch
	return m.foldRow(ctx, row)
}

func (m *memory) foldRow(ctx context.Context, row checkpoint.Row) error {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	next := row.Record
	next.Number = m.nextNumber(row)
	stored, err := m.keeper.store.Fold(ctx, row, checkpoint.Origin{Session: m.id, Epoch: row.Epoch, Number: next.Number}, math.MaxInt64)
	if err != nil {
		return err
	}
	next.Manifest, next.Patch = stored.Manifest, ""
	if next.Nodes, err = m.keeper.store.Replicate(ctx, next.Manifest, row); err != nil {
		m.keeper.store.Discard(next.Manifest)
		return err
	}
	err = m.record(ctx, row, next, newCheckpoint{})
	if d := m.dict.Load(); err != nil && d != nil {
		d.failedWrite = &failedWrite{number: next.Number, has: d.savedProgress()}
	}
	return err
}
