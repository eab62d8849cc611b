package durability

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// takeWait bounds how long a session's calls are blocked while its worker pickles the memory.
	takeWait = 2 * time.Minute
	// writeWait is the timeout for one checkpoint, from the request to the worker until the write to the registry.
	writeWait = 30 * time.Minute
	// secondCopyWait is how long an async checkpoint is retried because it can't be copied to a second node. After that
	// time, a checkpoint that is stored on only one node is accepted.
	secondCopyWait = 30 * time.Second
	// maxTries is the most attempts at a checkpoint in a row, without a pause; see mayTryAgain.
	maxTries = 3
)

// fate says whether a dict stays in its worker after a checkpoint, or is dropped.
type fate int

const (
	staysInWorker fate = iota
	leavesWorker
)

// of returns the record r as it must be stored after the checkpoint: with leavesWorker, Worker and Stay are cleared.
func (f fate) of(r checkpoint.Record) checkpoint.Record {
	if f == leavesWorker {
		r.Worker, r.Stay = "", 0
	}
	return r
}

// saveInTurn takes a checkpoint if the dict has unsaved changes. The caller holds the session's turn exclusively, and
// saveInTurn releases the turn as soon as calls can't change the checkpoint any more. If this node's store has refused the
// last checkpoint, the turn is held to the end, so that the worker can send the same data to another node.
func (k *Keeper) saveInTurn(ctx context.Context, s Session, d *dict) error {
	pass := sync.OnceFunc(s.PassUnused)
	defer pass()
	m, err := k.lockAfterInherited(ctx, d)
	if m == nil {
		return err
	}
	defer m.unlock()
	if d.isClean() {
		return nil
	}
	if d.isRefused() && len(m.relayTargets(checkpoint.Row{})) > 0 {
		return m.save(ctx, d, upload{})
	}
	return m.save(ctx, d, upload{taken: pass})
}

// saveAtRest takes a checkpoint, with up to maxTries attempts. The caller makes sure that no call uses the dict
// meanwhile.
func (m *memory) saveAtRest(ctx context.Context, d *dict, f fate) error {
	err := m.save(ctx, d, upload{fate: f, isAtRest: true})
	for try := 1; try < maxTries && mayTryAgain(err); try++ {
		err = m.save(ctx, d, upload{fate: f, isAtRest: true})
	}
	return err
}

// mayTryAgain reports whether an immediate retry of a failed checkpoint may succeed. That is true for two errors. After
// worker_busy, the worker uses another way of pickling on the retry. After fenced, the session has a new epoch, which the
// retry reads.
func mayTryAgain(err error) bool {
	r := errdefs.ReasonOf(err)
	return r == errdefs.WorkerBusy || r == errdefs.Fenced
}

// save takes a checkpoint and records it in the registry. The caller must block the session's calls until save calls the
// function u.taken. If that is nil, the caller must block them until save returns.
//
// A checkpoint doesn't occupy one of the worker's call slots. If it did, another session's long call on a single-slot
// worker could delay it indefinitely, and a move between two workers would have to wait for a slot on each.
func (m *memory) save(ctx context.Context, d *dict, u upload) error {
	ctx, cancel := context.WithTimeout(ctx, writeWait)
	defer cancel()
	w, err := d.worker(ctx)
	if err != nil {
		return err
	}
	d.countRestore()
	u.isSync = d.settings().Sync
	u.has = d.beginCheckpoint(u.isSync)
	u.isAttached = d.hasAttached(u)
	d.saves++
	leftOut, err := m.receiveAndRecord(ctx, d, w, u)
	if errors.Is(err, errInUse) {
		d.callOffCheckpoint()
		return err
	}
	if err != nil {
		d.failCheckpoint(err)
		if !d.mayRelay(err) {
			m.reportFailure(ctx, d, err)
			m.recordFailure(ctx, d, err)
		}
		return err
	}
	d.endCheckpoint(u.has, u.isSync, leftOut)
	m.keeper.settleDoubt(d, refuseLeftOut(d))
	switch {
	case len(leftOut) > 0:
		d.changes.forget() // The record may have kept its last checkpoint.
	case u.isAttached:
		d.unconfirmed.Store(d.recordedSerial) // A message for each would double the exchanges with the worker.
	default:
		m.keeper.confirm(ctx, d, w)
	}
	m.keeper.count.checkpoints.Add(1)
	m.report(d, "keys of a session's memory can't be pickled, and would be lost with its worker", describeLeftOut(leftOut))
	return nil
}

// recordFailure marks the session's record as Failing, so that every node can show the failed checkpoint. It also clears
// the record's Sync flag, so that the session is told of a loss if this host ends before the next checkpoint. It writes
// nothing if err comes from the registry or from a dead worker.
func (m *memory) recordFailure(ctx context.Context, d *dict, err error) {
	const wait = 2 * time.Second // How long the write may delay the call's error, as when the cluster has no majority.
	if mayTryAgain(err) || errdefs.ReasonOf(err) == errdefs.WorkerCrashed || d.failedWrite != nil || d.isLost() {
		return
	}
	isGivenUp := ctx.Err() != nil
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	row, err := m.row(d)
	if err != nil || (!row.Sync && (row.Failing || isGivenUp)) {
		return
	}
	next := row.Record
	next.Sync, next.Failing = false, true
	if err := m.write(ctx, row, next); err != nil {
		m.keeper.log.Warn("a failed checkpoint of a session's memory isn't recorded", "session", m.id, "error", err)
	}
}

// upload holds the parameters of one checkpoint.
type upload struct {
	fate     fate
	isAtRest bool // the dict may leave its worker, which therefore reads all of it
	taken    func()

	// memory.save sets these.
	has        progress
	isSync     bool
	isAttached bool // the checkpoint has come with the calls' results
}

// obtain gets a checkpoint from the worker, unless that has sent it already.
func (m *memory) obtain(ctx context.Context, d *dict, w driver.Worker, row checkpoint.Row, u upload, as checkpoint.Origin) (newCheckpoint, error) {
	request := checkpoint.Upload{Origin: as, Base: row.Manifest, Limit: d.settings().Limit, Taken: u.taken}
	if !u.isAttached {
		request.Ask = func(ctx context.Context, t checkpoint.Ticket) error { return d.save(ctx, w, t, u.isAtRest) }
		stored, storedAt, err := m.receiveAnywhere(ctx, d, row, request)
		if !errors.Is(err, errPatched) {
			return newCheckpoint{Stored: stored, storedAt: storedAt}, err
		}
	} else if u.taken != nil {
		u.taken()
	}
	return m.applyChanges(ctx, d, row, request)
}

func (m *memory) receiveAndRecord(ctx context.Context, d *dict, w driver.Worker, u upload) ([]checkpoint.LeftOut, error) {
	row, err := m.settledRow(ctx, d)
	if err != nil {
		return nil, err
	}
	if row.Sync && !u.isSync {
		m.keeper.warnOfAsync(d.member.Pool().Name(), m.id)
	}
	next := u.fate.of(row.Record)
	// Clear any earlier loss from the record: the worker was told of it, and stores the notice in the checkpoint.
	next.Lost, next.LostUnknown = 0, false
	next.Sync, next.Failing = u.isSync, false
	next.Asleep = d.is(dictSealed)
	next.StateDigest, err = m.keeper.stateDigest(ctx, m.id)
	if err != nil {
		return nil, err
	}
	origin := checkpoint.Origin{Session: m.id, Epoch: row.Epoch, Number: m.nextNumber(row)}
	takenAt := time.Now()
	stored, err := m.obtain(ctx, d, w, row, u, origin)
	if err != nil {
		return nil, err
	}
	m.keeper.count.writtenBytes.Add(uint64(max(stored.Written, 0)))
	next.Manifest, next.Patch, next.Size = stored.Manifest, stored.patch, stored.Size
	next.LeftOut = uint32(len(stored.LeftOut)) //nolint:gosec // at most 32
	if next.LeftOut > 0 && u.isSync && (row.Sync || row.Failing) {
		next = m.keepLast(row.Record, next)
	}
	done, err := m.keeper.reserveShare(ctx, d.session(), row, next.Size)
	if err != nil {
		m.discard(next, row.Record)
		return nil, err
	}
	defer done()
	if reflect.DeepEqual(next, row.Record) {
		return stored.LeftOut, nil
	}
	next.Number = origin.Number
	if next.Manifest == stored.Manifest && next.Patch == stored.patch {
		next.TakenAt = takenAt
	}
	if next.Manifest != row.Manifest {
		next.Nodes, err = m.replicate(ctx, d, row, next, stored.storedAt)
		if err != nil {
			return nil, err
		}
	}
	d.failedWrite = &failedWrite{number: next.Number, has: u.has}
	if err := m.record(ctx, row, next, stored); err != nil {
		return nil, err
	}
	d.failedWrite = nil
	return stored.LeftOut, nil
}

// keepLast discards a sync checkpoint that lacks keys, and returns the record that names the last checkpoint instead.
// The calls since then have failed, while a key that was left out may hold what answered calls have written.
func (m *memory) keepLast(last, lacking checkpoint.Record) checkpoint.Record {
	m.discard(lacking, last)
	next := lacking
	next.Manifest, next.Patch, next.Size, next.StateDigest = last.Manifest, last.Patch, last.Size, last.StateDigest
	next.Lost, next.LostUnknown = last.Lost, true // Hooks, and calls that haven't asked for the memory, may have changed it.
	return next
}

// discard removes the files of a checkpoint that won't be recorded, unless they are those of the last one.
func (m *memory) discard(refused, last checkpoint.Record) {
	if refused.Manifest != last.Manifest {
		m.keeper.store.Discard(refused.Manifest)
	}
}

// settledRow returns the session's row, after making sure that no failed write to it can still take effect. The registry
// may apply a write that has returned an error, so settledRow supersedes a failed write with a new one. The store can then
// remove the failed write's checkpoint; otherwise each retry would leave one more checkpoint behind until the store is
// full.
func (m *memory) settledRow(ctx context.Context, d *dict) (checkpoint.Row, error) {
	row, err := m.row(d)
	if err != nil || d.failedWrite == nil {
		return row, err
	}
	if err := m.write(ctx, row, row.Record); err != nil {
		return row, err
	}
	d.failedWrite = nil
	return m.row(d)
}

// receive has the worker send a checkpoint to the store. It calls u.Taken, unless that is nil, before it returns.
// isRefusal is true if the error comes from the store, and false if it comes from the worker.
func (m *memory) receive(ctx context.Context, d *dict, u checkpoint.Upload) (_ checkpoint.Stored, isRefusal bool, _ error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	tooSlow := time.AfterFunc(takeWait, func() {
		cancel(errdefs.New(errdefs.WorkerHung, "worker %s hasn't pickled the session's memory within %s", d.member.ID(), takeWait))
	})
	pass := u.Taken
	u.Taken = sync.OnceFunc(func() {
		tooSlow.Stop()
		if pass != nil {
			pass()
		}
	})
	defer u.Taken()
	var ofWorker error
	ask := u.Ask
	u.Ask = func(ctx context.Context, t checkpoint.Ticket) error {
		ofWorker = ask(ctx, t)
		return ofWorker
	}
	stored, err := m.keeper.store.Receive(ctx, u)
	if cause := context.Cause(ctx); err != nil && errdefs.ReasonOf(cause) == errdefs.WorkerHung {
		err = cause
	}
	return stored, mayBeOfStore(err) && err != ofWorker, err //nolint:errorlint // errors.Is would match any error with the same reason
}

// replicate copies a new checkpoint to other nodes, and returns the nodes that have it. If copying fails for a sync
// checkpoint, replicate discards the checkpoint and returns the error.
//
// An async checkpoint that can't be copied is discarded too if the previous checkpoint is on two or more nodes: replacing
// that checkpoint would put the whole memory on this machine alone. But once the checkpoint is secondCopyWait overdue, or
// if the dict may be dropped, replicate accepts a checkpoint on one node, and the store copies it later.
func (m *memory) replicate(ctx context.Context, d *dict, row checkpoint.Row, next checkpoint.Record, storedAt string) ([]string, error) {
	nodes, err := m.makeCopies(ctx, next.Manifest, row, storedAt)
	keepsLast := len(row.Nodes) > 1 && !next.Asleep && d.unsavedFor() < d.settings().Interval+secondCopyWait
	if err != nil && (next.Sync || keepsLast) {
		m.keeper.store.Discard(next.Manifest)
		return nil, err
	}
	if err != nil {
		m.keeper.log.Warn("a checkpoint of a session's memory is on this node alone for now", "session", m.id, "error", err)
	}
	return nodes, nil
}

// makeCopies copies a checkpoint to other nodes. The source is the node storedAt, or this node if storedAt is empty.
func (m *memory) makeCopies(ctx context.Context, manifest checkpoint.Hash, of checkpoint.Row, storedAt string) (nodes []string, err error) {
	if storedAt != "" {
		return m.keeper.store.ReplicateFrom(ctx, storedAt, manifest, of)
	}
	return m.keeper.store.Replicate(ctx, manifest, of)
}

// reportFailure counts and logs a failed checkpoint. It ignores transient errors and sessions that have ended. It also
// ignores lost dicts, because recordLoss logs those.
func (m *memory) reportFailure(ctx context.Context, d *dict, err error) {
	reason := errdefs.ReasonOf(err)
	isOver := reason == errdefs.SessionNotFound || reason == errdefs.SessionExpired || !d.session().State().IsOpen
	if mayTryAgain(err) || ctx.Err() != nil || d.isLost() || isOver {
		return
	}
	m.keeper.count.failedCheckpoints.Add(1)
	d.member.Pool().CheckException(d.member, errdefs.Of(err)) // Pickling may be the first to meet a broken GPU.
	if d.reported != string(reason) {
		d.reported = string(reason)
		m.keeper.log.Error("a session's memory gets no checkpoint, and its last one is kept", "session", m.id, "error", err)
	}
}

// report logs a problem, unless the last report had the same detail. An empty detail means that the problem is over.
func (m *memory) report(d *dict, trouble, detail string) {
	if detail != "" && detail != d.reported {
		m.keeper.log.Error(trouble, "session", m.id, "keys", detail)
	}
	d.reported = detail
}

func describeLeftOut(all []checkpoint.LeftOut) string {
	texts := make([]string, len(all))
	for i, one := range all {
		texts[i] = fmt.Sprintf("%s (%s)", one.Key, one.Reason)
	}
	return strings.Join(texts, ", ")
}
