package durability

import (
	"context"
	"errors"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// errPatched ends an upload whose worker has answered with a patch, and won't connect.
var errPatched = errors.New("the worker has answered with a patch")

// lookForFilesEvery is how long patches go on without a look whether the files below them are still there.
const lookForFilesEvery = time.Second

// newCheckpoint is a checkpoint that is ready for the record: one in the store, or a change of the record's patch.
type newCheckpoint struct {
	checkpoint.Stored

	storedAt string           // the node whose store has taken it; empty: this one
	patch    checkpoint.Patch // the whole patch on Stored.Manifest
	change   checkpoint.Patch // the part of it that is new
}

// maxPatch returns the size of the largest patch that the dict's worker may send; zero: it may send none.
func (d *dict) maxPatch() int {
	if !d.settings().Sync || d.isRefused() || d.changes.needsUpload() {
		return 0
	}
	return checkpoint.MaxPatch
}

// takesAttached reports whether a checkpoint that comes with a result can be whole. Unless the worker keeps checkpoints
// and askers apart, another call of a concurrent session may change the dict meanwhile.
func (d *dict) takesAttached() bool {
	return d.maxPatch() > 0 && (d.askers.areTracked.Load() || !d.session().State().Record.Concurrent)
}

// attachedTo returns the checkpoint that has come with a call's result, or nil.
func attachedTo(c EndedCall) *takenCheckpoint {
	run, canTell := c.Run.(checkpoint.Asker)
	if !canTell {
		return nil
	}
	var t takenCheckpoint
	if encoded := run.Checkpoint(); len(encoded) == 0 || msgpack.Unmarshal(encoded, &t) != nil || !t.IsPatch {
		return nil
	}
	return &t
}

// noteAttached takes the checkpoint that has come with a call's result. covers is the progress.changes that it includes, or zero.
func (d *dict) noteAttached(t *takenCheckpoint, covers uint64, isNested bool) {
	if d.changes.add(t, covers) {
		d.isPartial.Store(t.IsPartial)
	}
	if !d.takesAttached() || (isNested && !d.askers.areTracked.Load()) { // It may have half of another call.
		d.changes.forget()
	}
}

// hasAttached reports whether the checkpoints that have come with results are all that a request would get now.
func (d *dict) hasAttached(u upload) bool {
	unsaved, isExact := d.unsaved()
	hasNews := !isExact || unsaved.missedHooks > 0 || d.isEnding.Load() || d.savedForRestore() != nil
	return !u.isAtRest && !hasNews && d.maxPatch() > 0 && d.changes.include(u.has)
}

// applyChanges makes a checkpoint of the patches that have arrived. The record takes them while its patch is small, and
// the store's files are safe. Otherwise the store folds the whole patch into new files.
func (m *memory) applyChanges(ctx context.Context, d *dict, row checkpoint.Row, u checkpoint.Upload) (newCheckpoint, error) {
	change, serial, isKnown := d.changes.take()
	patch, err := row.Patch.Then(change)
	if err != nil || !isKnown {
		return newCheckpoint{}, d.needsUploadAfter(errdefs.New(errdefs.Protocol, "it doesn't fit the last checkpoint"))
	}
	d.recordedSerial = serial
	next := row
	next.Patch = patch
	if patch != row.Patch {
		next.Size = patch.Size()
	}
	kept := newCheckpoint{Stored: checkpoint.Stored{Manifest: row.Manifest, Size: next.Size}, patch: patch}
	switch {
	case !m.hasFiles(d, row.Manifest):
		return newCheckpoint{}, d.needsUploadAfter(errdefs.New(errdefs.NotFound, "this node lacks files of the last checkpoint"))
	case patch == row.Patch:
		return kept, nil
	case next.Size <= u.Limit && m.keeper.keepsInRecord(next):
		kept.change, kept.Written = change, int64(len(change))
		return kept, nil
	}
	stored, err := m.keeper.store.Fold(ctx, next, u.Origin, u.Limit)
	if err != nil && errdefs.ReasonOf(err) != errdefs.PayloadTooLarge && ctx.Err() == nil {
		err = d.needsUploadAfter(err)
	}
	return newCheckpoint{Stored: stored}, err
}

// needsUploadAfter returns the error of a patch that can't be stored. The retry goes over the socket, which brings the
// files that this node lacks, and reaches other nodes if this one has no room.
func (d *dict) needsUploadAfter(cause error) error {
	d.changes.demandUpload()
	return errdefs.New(errdefs.WorkerBusy, "the patch of a checkpoint can't be stored: %s", errdefs.MessageOf(cause))
}

// hasFiles reports whether this node has all files of the dict's manifest, or had them a moment ago.
func (m *memory) hasFiles(d *dict, manifest checkpoint.Hash) bool {
	if manifest.IsZero() || time.Since(d.hadFilesAt) < lookForFilesEvery {
		return true
	}
	if !m.keeper.store.Has(manifest) {
		return false
	}
	d.hadFilesAt = time.Now()
	return true
}

// keepsInRecord reports whether a row's patch may go to the registry.
func (k *Keeper) keepsInRecord(row checkpoint.Row) bool {
	return len(row.Patch) <= checkpoint.MaxPatch && k.records.KeepsPatches() && !k.patches.isFull() && k.store.MayPatch(row)
}

// record writes next, which names the new checkpoint c, in the place of the row's record.
func (m *memory) record(ctx context.Context, row checkpoint.Row, next checkpoint.Record, c newCheckpoint) error {
	m.keeper.patches.add(len(next.Patch) - len(row.Patch))
	if c.change != "" {
		return m.keeper.records.PatchMemory(ctx, m.id, row.Epoch, row.Version(), c.change, next)
	}
	return m.keeper.records.SetMemory(ctx, m.id, row.Epoch, row.Manifest, next)
}

// tookAtMost returns the time that the worker says that it has spent on a checkpoint, bounded by that of the whole run.
func (t *takenCheckpoint) tookAtMost(run time.Duration) time.Duration {
	return min(time.Duration(min(t.Microseconds, uint64(time.Hour/time.Microsecond)))*time.Microsecond, run) //nolint:gosec // at most an hour
}
