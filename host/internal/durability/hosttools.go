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

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxRequest is above the size of the arguments of OpenTool and HoldTool.
	maxRequest = 1 << 10
	// holdGrace is how long Hold's write to the registry may go on after its call has ended.
	holdGrace = 2 * time.Second
)

// opening is a worker's request for a session's memory: the arguments of OpenTool or HoldTool. The session, epoch and
// worker come from the engine's record of the calling call, never from the worker.
type opening struct {
	Stay     uint64 `msgpack:"stay"`
	Manifest []byte `msgpack:"manifest"` // as basisOf has made it

	id      driver.SessionID
	epoch   uint64
	grant   *pool.Grant
	lineage *pool.Lineage
	session Session // nil: a close hook asks, and the session has ended or left its home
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

// loss tells a worker what may be missing from the checkpoint that it loads.
type loss struct {
	Calls        uint64   `msgpack:"calls"`
	IsExact      bool     `msgpack:"is_exact"`
	StateIsNewer bool     `msgpack:"state_is_newer"`
	CheckpointAt *float64 `msgpack:"checkpoint_at"`
}

// Open serves OpenTool. It tells a worker that its dict is current, or else where to read the checkpoint.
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
	result.IsSync = o.grant.Pool().Config().Memory.Sync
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
		// If a cancelled write succeeded all the same, the record would name a dict that the worker then drops, which looks like
		// a loss.
		ctx, cancel := outlasting(ctx, holdGrace)
		defer cancel()
		if err := m.hold(ctx, o); err != nil {
			return nil, err
		}
		k.offers.Delete(offer{id: o.id, member: o.grant.Member(), stay: o.Stay})
		if !m.dict.Load().isWanted() {
			o.session.SetMemoryAt(o.grant.Member())
		}
	}
	return msgpack.Marshal(nil)
}

// outlasting returns a context that ends grace after ctx.
func outlasting(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	longer, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return longer, func() {
		stop()
		cancel()
	}
}

func (k *Keeper) readOpening(ctx context.Context, args []byte) (o opening, err error) {
	if k.store == nil || k.records == nil {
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

// stayForCloseHook returns the stay for Open's answer to a close hook. The hook may use its worker's dict, unless that
// dict belongs to an earlier session with the same id. Then the result is zero.
func (k *Keeper) stayForCloseHook(o opening) uint64 {
	if d := k.dictOf(o.id); d != nil && d.stay == o.Stay && d.session().State().Record.Epoch >= o.epoch {
		return o.Stay
	}
	return 0
}

// rowFor reads the session's record for a worker's request, and makes m.dict agree with it: it drops a dict that the
// record doesn't name, and inherits a dict that an earlier host has left.
func (m *memory) rowFor(o opening) (checkpoint.Row, error) {
	row, ok := m.keeper.records.Row(m.id)
	at := o.session.State()
	if !ok || !at.IsOpen {
		return row, driver.SessionMoved(m.id)
	}
	row.Epoch = at.Record.Epoch
	if d := m.dict.Load(); d != nil && d.stay != row.Stay {
		m.dict.Store(nil)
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
	result := opened{Stay: 1 + rand.Uint64N(math.MaxInt64), Manifest: basisOf(row)} //nolint:gosec // tells dicts apart, protects nothing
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
	return binary.BigEndian.AppendUint64(row.Manifest[:], row.Stay)
}

// lossOf returns the loss to report to a worker that loads the row's checkpoint, or nil if nothing is missing. The
// record has a hash of the session's state at the checkpoint, which shows whether the state is newer.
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

// hasUncountedCalls reports whether, with the record's dict gone, answered calls may be lost that Record.Lost doesn't
// count. Asleep and Sync each prove that the checkpoint has all answered calls.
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
		d = newDict(o.session, member, row.Record)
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

// wake records a dict that a worker has just made of the row's checkpoint.
func (m *memory) wake(ctx context.Context, o opening, row checkpoint.Row) error {
	lost, err := m.lossOf(ctx, row)
	if err != nil {
		return err
	}
	next := row.Record
	if !row.Exists() {
		next.StateDigest = digestOf(nil) // The call may have written the state before it has asked for the memory.
	}
	member := o.grant.Member()
	next.LostUnknown = hasUncountedCalls(row.Record)
	next.Worker, next.Stay = member.ID(), o.Stay
	next.Asleep, next.Failing = false, false
	next.Sync = member.Pool().Config().Memory.Sync
	if err := m.write(ctx, row, next); err != nil {
		return err
	}
	if row.Exists() {
		m.keeper.count.wakes.Add(1)
	}
	if row.Sync && !next.Sync {
		m.keeper.warnOfAsync(member.Pool().Name(), m.id)
	}
	d := newDict(o.session, member, next)
	if lost != nil {
		d.noteChange(0, time.Now()) // The next checkpoint must store the loss, until a tool has read it.
	}
	if !row.Exists() && m.keeper.hasState(ctx, m.id) {
		d.noteChange(0, time.Now()) // Without a checkpoint the state counts as newer than the memory, so take one even if no call follows.
	}
	if lost != nil && !lost.IsExact {
		m.keeper.count.uncountedLosses.Add(1)
		m.keeper.log.Warn("a session goes on from its last checkpoint, and may have lost calls", "session", m.id)
	}
	m.setDict(d)
	return nil
}

// warnOfAsync logs, once for each pool, that a session's answers have stopped being durable.
func (k *Keeper) warnOfAsync(pool string, id driver.SessionID) {
	if _, hasWarned := k.asyncPools.LoadOrStore(pool, struct{}{}); !hasWarned {
		k.log.Error("a session that had session_durability sync goes on with async; unless that is meant, give the pool the same value on all nodes", "pool", pool, "session", id)
	}
}
