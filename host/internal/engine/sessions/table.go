package sessions

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/tokenshare"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// errClosed says that a session was closed while a call waited for its turn: the caller
// looks the id up again.
var errClosed = errors.New("session was closed meanwhile")

// Table holds the sessions that this host has in use. A call finds a known session in the table without taking a lock.
type Table struct {
	engine   Engine
	registry registry.Registry
	ended    *endedStates // the state of ended sessions, for their close hooks; nil: no state is kept
	saved    *savedStore
	departed departedStore
	max      int64
	log      hclog.Logger
	owners   *Owners // nil: there's only this node, which owns all sessions
	resumed  ResumedCalls

	waivesSaves bool // the knobs let sessions go on without their save hooks' results

	isServing  func() bool                                  // false once the host stops
	hasDueJob  func(context.Context, driver.SessionID) bool // may be nil
	mayHaveJob func(context.Context, driver.SessionID) bool // may be nil
	// rest is Lifecycle.giveUpWorker; nil: an idle session with data stays at its home.
	rest func(ctx context.Context, s *Entry, why Reason, hasData bool) restOutcome

	sharePerToken float64
	byOwner       tokenshare.Tally

	byID    sync.Map     // SessionID to *Entry
	live    atomic.Int64 // the number of entries that aren't overdue
	overdue overdueSessions

	poolless      sync.Map // SessionID to the *time.Timer of its expiry; see notePoolless
	poollessSince sync.Map // SessionID to the time.Time at which this host found that it lacks the session's pool
	unseen        sync.Map // SessionID to the WorkerID of its first home; see noteUnseenOpen

	lastCalls lastCalls

	keptBytes atomic.Int64 // total size of the saved bytes that entries keep for restore hooks

	lastHomesForgotten atomic.Bool // set by ForgetLastHomes, never reset

	lease atomic.Pointer[leaseTerm]
}

// Engine is what the table needs of its [Lifecycle].
type Engine struct {
	// Pool finds a pool by its name; nil: there is none.
	Pool func(name string) *pool.Pool
	// Kill ends a worker that runs calls of a session that this node doesn't own any more.
	// It doesn't block.
	Kill func(m *pool.Member, why string)
	// NotifyMoved tells a home in the background that its session has moved. It does nothing
	// for a nil notice.
	NotifyMoved func(n *CloseNotice)
	// NotifyClosed tells a home in the background that its session was closed, and then
	// calls rest. It calls rest for a nil notice too.
	NotifyClosed func(n *CloseNotice, rest func())
	// NotifyExpired is NotifyClosed for a session that has expired. It gives the home more
	// time, unless ctx ends.
	NotifyExpired func(ctx context.Context, n *CloseNotice, rest func())
	// Rejoin binds a session that was moved here to its last home, in the background, if it
	// can. It calls settled once that is done, or known to be impossible.
	Rejoin func(s *Entry, record driver.Session, left driver.Left, settled func())
	// Restore gives the turn's session a live home, loads its memory there, and runs the restore hook. It calls Pass on
	// the turn, and on success returns the slot, still held. Closing hurried, which may be nil, ends the wait for a
	// worker, but not a restore that has begun.
	Restore func(ctx context.Context, turn *Turn, hurried <-chan struct{}) (HeldSlot, error)
	// Background runs a function in a goroutine that the host waits for. It returns false, and runs nothing,
	// once the host takes no more work.
	Background func(func()) bool
	// Memory returns the checkpoint record of a session's memory. Entry.adopt calls it. It doesn't block, and may be nil.
	Memory func(s *Entry) checkpoint.Record
	// Left is told that a session is no longer open. It runs under the session's mutex, doesn't block, and may be nil.
	Left func(id driver.SessionID)
}

// New returns an empty table for at most limit sessions. saved is the most bytes that another node may send ahead for one
// session that moves here.
func New(e Engine, r registry.Registry, o *Owners, limit, saved int, log hclog.Logger) *Table {
	return newTable(e, Config{Registry: r, Owners: o, MaxSessions: limit, MaxSaved: saved, Log: log})
}

func newTable(e Engine, cfg Config) *Table {
	t := &Table{
		engine: e, registry: cfg.Registry, owners: cfg.Owners, log: cfg.Log,
		saved: newSavedStore(cfg.MaxSaved, cfg.MaxSessions), max: int64(cfg.MaxSessions), hasDueJob: cfg.HasDueJob,
		mayHaveJob: cfg.MayHaveJob, sharePerToken: cmp.Or(cfg.SharePerToken, 1), waivesSaves: cfg.MoveWithoutSave || cfg.MaxSaved <= 0,
		isServing: func() bool { return true }, overdue: overdueSessions{entries: newInbox[*Entry](), poolless: newInbox[driver.SessionID]()},
	}
	t.byOwner.Scan = t.countSessions
	t.lease.Store(newLeaseTerm())
	t.LeaseEnded() // a node may begin without a lease
	return t
}

// Len returns the number of sessions in use, including those that have expired and are being ended.
func (t *Table) Len() int { return int(t.live.Load() + t.overdue.count.Load()) }

// Room returns how many more sessions the table accepts.
func (t *Table) Room() int64 { return max(t.limit()-t.live.Load(), 0) }

// PoolOf is the pool of a session that is open in this table, or nil.
func (t *Table) PoolOf(id driver.SessionID) *pool.Pool {
	if s := t.Find(id); s != nil {
		return s.boundTo()
	}
	return nil
}

// Find returns the entry of a session in use, or nil.
func (t *Table) Find(id driver.SessionID) *Entry {
	v, ok := t.byID.Load(id)
	if !ok {
		return nil
	}
	s, _ := v.(*Entry)
	return s
}

// Enter waits for the call's turn in its session, and makes sure that the call may use the
// session: the table has it, the registry has it, or the call may open it. A request
// without a session gets a nil Turn.
func (t *Table) Enter(ctx context.Context, r *driver.Request, p *pool.Pool, tk *pool.Ticket) (*Turn, error) {
	if r.Session == "" {
		return nil, nil
	}
	for {
		s, err := t.findOrAdd(r.Session, p)
		if err != nil {
			return nil, err
		}
		if x := t.expire(ctx, s, time.Now()); x != nil {
			if err = x.await(ctx, r, p, tk); err != nil {
				return nil, err
			}
			continue
		}
		if err = s.take(ctx, tk, forACall); errors.Is(err, errClosed) {
			t.remove(s)
			continue
		}
		if err != nil {
			return nil, err
		}
		if calls.OpOf(r) == calls.StartJob {
			notePlaced(ctx)
		}
		s.noteClient(r, p)
		return t.beginTurn(ctx, s, r, p, tk)
	}
}

// Concurrent reports whether the table has the session and its calls don't wait for each
// other.
func (t *Table) Concurrent(id driver.SessionID) bool {
	s := t.Find(id)
	return s != nil && s.concurrent()
}

// findOrAdd returns the entry of a session, and adds an entry if there is none. It fails with session_quota when the table
// is full.
func (t *Table) findOrAdd(id driver.SessionID, p *pool.Pool) (*Entry, error) {
	if s := t.findIn(id, p); s != nil {
		return s, nil
	}
	if t.live.Add(1) > t.limit() {
		t.live.Add(-1)
		return nil, driver.SessionQuota(int(t.max))
	}
	v, loaded := t.byID.LoadOrStore(id, newEntry(t, id, p))
	if loaded {
		t.live.Add(-1)
	}
	s, _ := v.(*Entry)
	return s, nil
}

// findIn returns the entry of a session for use in pool p, or nil. If the entry belongs to a removed pool that p has
// replaced, findIn drops the entry and returns nil, so that the session is rebuilt in p from its record.
func (t *Table) findIn(id driver.SessionID, p *pool.Pool) *Entry {
	s := t.Find(id)
	if s == nil {
		return nil
	}
	if was := s.boundTo(); was == nil || was == p || t.engine.Pool(was.Name()) != p {
		return s
	}
	t.Disown(s, hasMoved)
	return nil
}

func (t *Table) remove(s *Entry) {
	if t.byID.CompareAndDelete(s.id, s) {
		s.uncount()
	}
}

// otherPool returns the error for a call that asks for a pool other than its session's pool.
func otherPool(id driver.SessionID, has, asked string) error {
	e := errdefs.New(errdefs.InvalidArguments, "session %q belongs to pool %s, not %s", names.Cut(string(id)), has, asked)
	e.Hint = "name no pool in the call, or move the session with `snakepit sessions move SESSION --pool " + asked + "`"
	return e
}
