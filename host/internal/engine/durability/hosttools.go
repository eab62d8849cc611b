package durability

import (
	"bytes"
	"context"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxRequest is the size limit, in bytes, for the arguments of OpenTool and HoldTool. Valid arguments are smaller.
	maxRequest = 1 << 10
	// holdGrace is how long Hold's write to the registry may go on after its call has ended.
	holdGrace = 2 * time.Second
)

// opening is a worker's request for a session's memory: the arguments of OpenTool or HoldTool. The host never trusts the
// worker for the session, the epoch or the worker's identity. It takes those from its own record of the call that makes
// the request.
type opening struct {
	Stay     uint64 `msgpack:"stay"`
	Manifest []byte `msgpack:"manifest"` // the version id from basisOf that Open has returned to the worker
	// TracksAskers says that the worker tells which calls have asked for this dict; see askers.
	TracksAskers bool   `msgpack:"tracks_askers"`
	Serial       uint64 `msgpack:"serial"` // by which the worker knows the checkpoint that it has loaded; see changes

	id      driver.SessionID
	epoch   uint64
	grant   *pool.Grant
	lineage *pool.Lineage
	session Session // nil if the request comes from a close hook, after the session has ended or left its worker
}

// opened is the result of OpenTool.
type opened struct {
	Stay     uint64 `msgpack:"stay"`
	Manifest []byte `msgpack:"manifest"`
	Socket   string `msgpack:"socket"`
	Ticket   []byte `msgpack:"ticket"`
	Loss     *loss  `msgpack:"loss"`
	IsSync   bool   `msgpack:"is_sync,omitempty"`
}

// held is the result of HoldTool.
type held struct {
	MaxPatch int  `msgpack:"max_patch"`
	Attaches bool `msgpack:"attaches"`
}

// loss tells a worker what may be missing from the checkpoint that it loads.
type loss struct {
	Calls        uint64   `msgpack:"calls"`
	IsExact      bool     `msgpack:"is_exact"`
	StateIsNewer bool     `msgpack:"state_is_newer"`
	CheckpointAt *float64 `msgpack:"checkpoint_at"`
}

// Open serves OpenTool. It tells a worker either that the worker's dict is up to date, or where to read the checkpoint.
func (k *Keeper) Open(ctx context.Context, args []byte) ([]byte, error) {
	o, err := k.readOpening(ctx, args)
	if err != nil {
		return nil, err
	}
	if o.session == nil {
		return msgpack.Marshal(opened{Stay: k.stayForCloseHook(o), Manifest: []byte{}})
	}
	var result opened
	err = k.whenAtRest(ctx, o.session, func(m *memory) (err error) {
		result, err = m.open(ctx, o)
		return err
	})
	if err != nil {
		if d := k.dictOf(o.id); d != nil {
			d.wantedBy.CompareAndSwap(o.grant, nil)
		}
		return nil, err
	}
	if result.Stay != o.Stay {
		k.noteOffer(offer{id: o.id, member: o.grant.Member(), stay: result.Stay})
	}
	result.IsSync = o.grant.Pool().Config().Memory.For(o.session.State().Record.Local()).Sync
	return msgpack.Marshal(result)
}

// Hold serves HoldTool, which a worker calls once it has loaded a checkpoint. It records that this worker has the
// session's dict.
func (k *Keeper) Hold(ctx context.Context, args []byte) ([]byte, error) {
	o, err := k.readOpening(ctx, args)
	if err != nil {
		return nil, err
	}
	if o.session != nil {
		m, err := k.lock(ctx, o.id)
		if err != nil {
			return nil, err
		}
		defer m.unlock()
		// Let the write finish even if the call is cancelled. A cancelled write may still be applied, and the record would
		// then name a dict that the worker has dropped, which looks like a loss.
		ctx, cancel := outlasting(ctx, holdGrace)
		defer cancel()
		if err := m.hold(ctx, o); err != nil {
			return nil, err
		}
		k.offers.Delete(offer{id: o.id, member: o.grant.Member(), stay: o.Stay})
		d := m.dict.Load()
		d.askers.areTracked.Store(o.TracksAskers && !d.changesBetweenCalls())
		if !d.isWanted() {
			o.session.SetMemoryAt(o.grant.Member())
		}
		return msgpack.Marshal(held{MaxPatch: d.maxPatch(), Attaches: d.takesAttached()})
	}
	return msgpack.Marshal(nil)
}

// outlasting returns a context that is cancelled only when the duration grace has passed since the end of ctx.
func outlasting(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

func (k *Keeper) readOpening(ctx context.Context, args []byte) (o opening, err error) {
	if k.store == nil {
		return o, errdefs.New(errdefs.Unimplemented, "this host has no store for the memory of sessions")
	}
	if len(args) > maxRequest || msgpack.Unmarshal(args, &o) != nil || o.Stay > math.MaxInt64 {
		return o, errdefs.New(errdefs.InvalidArguments, "the request for a session's memory can't be read")
	}
	o.lineage = pool.LineageOf(ctx)
	o.grant = o.lineage.Grant()
	o.id, o.epoch = o.lineage.Caller()
	if o.epoch == 0 {
		e := errdefs.New(errdefs.InvalidArguments, "only a tool that runs in a session has its memory")
		e.Hint = "call the tool in a session"
		return o, e
	}
	if s := k.sessions.Find(o.id); s != nil && slices.Contains(s.Grants(), o.grant) {
		o.session = s
	}
	return o, nil
}

// stayForCloseHook returns the stay (dict id) with which Open answers a close hook. It returns the stay that the worker
// has sent, which lets the hook use that dict. It returns zero if the host doesn't track that dict, or if the dict belongs
// to an earlier session with the same id.
func (k *Keeper) stayForCloseHook(o opening) uint64 {
	if d := k.dictOf(o.id); d != nil && d.stay == o.Stay && d.session().State().Record.Epoch >= o.epoch {
		return o.Stay
	}
	return 0
}

// rowFor reads the session's record for a worker's request, and brings m.dict in line with the record. It drops m.dict if
// the record doesn't name that dict. It starts to track the record's dict if a worker of an earlier host still holds it.
func (m *memory) rowFor(o opening) (checkpoint.Row, error) {
	row, ok := m.keeper.records.Row(m.id)
	at := o.session.State()
	if !ok || !at.IsOpen {
		return row, driver.SessionMoved(m.id)
	}
	row.Epoch = at.Record.Epoch
	if d := m.dict.Load(); d != nil && d.stay != row.Stay {
		m.clearDict()
		m.dropLater(d)
	}
	m.inherit(o.session, row)
	if d := m.dict.Load(); d != nil {
		d.setSession(o.session)
	}
	return row, nil
}

// dropLater has a worker drop a dict that the record doesn't name any more. It doesn't block.
func (m *memory) dropLater(d *dict) {
	m.keeper.lifetime.Go(func() { d.drop(m.keeper.life) })
}

func (m *memory) open(ctx context.Context, o opening) (opened, error) {
	row, err := m.rowFor(o)
	if err != nil {
		return opened{}, err
	}
	if row.Exists() && row.Stay == o.Stay && row.Worker == o.grant.Member().ID() {
		return opened{Stay: o.Stay, Manifest: basisOf(row)}, nil
	}
	if d := m.dict.Load(); d != nil && (!d.awaitsLoad() || d.member == o.grant.Member()) {
		if err := m.takeFrom(ctx, d, o); err != nil {
			return opened{}, err
		}
		row, err = m.rowFor(o)
		if err != nil {
			return opened{}, err
		}
	}
	result := opened{Stay: 1 + rand.Uint64N(math.MaxInt64), Manifest: basisOf(row)} //nolint:gosec // an id, not a secret
	result.Loss, err = m.lossOf(ctx, row)
	if err != nil || row.Manifest.IsZero() {
		return result, err
	}
	ticket, err := m.keeper.store.Offer(row)
	result.Socket, result.Ticket = ticket.Socket, ticket.Secret
	return result, err
}

// basisOf returns an id for the version of the memory that a worker loads. It changes with each checkpoint, and whenever
// another worker has had the memory. Hold compares it to detect an outdated load.
func basisOf(row checkpoint.Row) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(row.Manifest[:], row.Patch.Digest()), row.Stay)
}

// lossOf returns the loss to report to a worker that loads the row's checkpoint, or nil if nothing is missing. To find out
// whether the session's state is newer than the checkpoint, lossOf compares the state's hash with the hash in the record.
func (m *memory) lossOf(ctx context.Context, row checkpoint.Row) (*loss, error) {
	if !row.Exists() {
		return nil, nil
	}
	digest, err := m.keeper.stateDigest(ctx, m.id)
	l := loss{Calls: row.Lost, IsExact: !hasUncountedCalls(row.Record), StateIsNewer: digest != row.StateDigest}
	if err != nil || l == (loss{IsExact: true}) {
		return nil, err
	}
	if !row.Manifest.IsZero() {
		l.CheckpointAt = new(float64(row.TakenAt.UnixMilli()) / 1000)
	}
	return &l, nil
}

// hasUncountedCalls reports whether the session may have lost more answered calls than r.Lost says, assuming that the dict
// named in r is gone. If r.Asleep or r.Sync is set, the checkpoint includes all answered calls of that dict.
func hasUncountedCalls(r checkpoint.Record) bool {
	return r.LostUnknown || (r.Exists() && !r.Asleep && !r.Sync)
}

func (m *memory) hold(ctx context.Context, o opening) error {
	row, err := m.rowFor(o)
	if err != nil {
		return err
	}
	d, member := m.dict.Load(), o.grant.Member()
	isKept := row.Exists() && row.Stay == o.Stay && row.Worker == member.ID()
	switch {
	case isKept && d == nil: // An earlier Hold returned an error, but its write succeeded.
		d = m.keeper.newDict(o.session, member, row.Record)
		d.markInherited()
		m.setDict(d)
		return m.unseal(ctx, d, row)
	case isKept:
		return m.unseal(ctx, d, row)
	case (d != nil && !d.awaitsLoad()) || o.Stay == 0 || !bytes.Equal(o.Manifest, basisOf(row)):
		return errdefs.New(errdefs.Conflict, "another worker has loaded the session's memory meanwhile")
	}
	err = m.wake(ctx, o, row)
	if err == nil && d != nil {
		m.dropLater(d)
	}
	return err
}

// unseal clears Asleep in the record of a sealed dict, so that calls may use the dict again.
func (m *memory) unseal(ctx context.Context, d *dict, row checkpoint.Row) error {
	d.savedForMove = nil
	d.isHandedOn.Store(false)
	if !d.is(dictSealed) {
		return nil
	}
	next := row.Record
	next.Asleep = false
	next.Sync = d.settings().Sync && d.isClean()
	d.setPromisesSync(next.Sync || d.holdsAnswers())
	if err := m.write(ctx, row, next); err != nil {
		return err
	}
	d.transition(dictAwake)
	d.setPromisesSync(next.Sync)
	return nil
}

// wake records in the registry that a worker has just loaded the row's checkpoint, and starts to track the new dict.
func (m *memory) wake(ctx context.Context, o opening, row checkpoint.Row) error {
	lost, err := m.lossOf(ctx, row)
	if err != nil {
		return err
	}
	next := row.Record
	if !row.Exists() {
		// Record the hash of an empty state, since the call may have written the state before it asked for the memory.
		next.StateDigest = digestOf(nil)
	}
	member := o.grant.Member()
	next.LostUnknown = hasUncountedCalls(row.Record)
	next.Worker, next.Stay = member.ID(), o.Stay
	next.Asleep, next.Failing = false, false
	next.Sync = member.Pool().Config().Memory.For(o.session.State().Record.Local()).Sync
	if err := m.write(ctx, row, next); err != nil {
		return err
	}
	if row.Exists() {
		m.keeper.count.wakes.Add(1)
	}
	if row.Sync && !next.Sync {
		m.keeper.warnOfAsync(member.Pool().Name(), m.id)
	}
	d := m.keeper.newDict(o.session, member, next)
	if !row.Manifest.IsZero() {
		d.changes.startFrom(o.Serial, false)
	}
	if lost != nil {
		// Force a checkpoint, so that the notice of the loss is stored until a tool has read it.
		d.noteChange(time.Now())
	}
	if !row.Exists() && m.keeper.hasState(ctx, m.id) {
		// Force a checkpoint even if no call follows. Without one, the session's state counts as newer than its memory.
		d.noteChange(time.Now())
	}
	if lost != nil && !lost.IsExact {
		m.keeper.count.uncountedLosses.Add(1)
		m.keeper.log.Warn("a session goes on from its last checkpoint, and may have lost calls", "session", m.id)
	}
	m.setDict(d)
	return nil
}

// warnOfAsync logs, once for each pool, that a session has gone from sync to async durability, so that it can now lose
// answered calls.
func (k *Keeper) warnOfAsync(pool string, id driver.SessionID) {
	if _, hasWarned := k.asyncPools.LoadOrStore(pool, struct{}{}); !hasWarned {
		k.log.Error("a session that had session_durability sync goes on with async; unless that is meant, give the pool the same value on all nodes", "pool", pool, "session", id)
	}
}
