package sessions

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config has the fields of host.Config that concern sessions, with their defaults filled in.
type Config struct {
	Node        string
	Log         hclog.Logger
	Registry    registry.Registry
	MemoryStore checkpoint.Store    // nil: sessions have no memory
	Owners      *Owners             // nil: there's only this node
	Peers       driver.Peers        // set with Owners
	Catalog     toolcatalog.Catalog // the tools of the other nodes
	Reattacher  driver.Reattacher   // nil: no worker outlives its host
	Adopt       func(ctx context.Context, from driver.Owner) []driver.Survivor
	Retires     func(driver.WorkerID) bool
	Offers      func(hostTool string) bool // reports whether this node offers a host tool
	LacksMemory func() bool                // may be nil
	// HasDueJob reports whether a stored job waits to run in a session. Such a session doesn't expire. HasDueJob may be
	// nil.
	HasDueJob func(ctx context.Context, id driver.SessionID) bool

	// MayHaveJob is HasDueJob for a job that is due at any time. It also reports true if that can't be told. It may be nil.
	MayHaveJob func(ctx context.Context, id driver.SessionID) bool

	SharePerToken float64 // the part of MaxSessions and of the store that one token may use; zero: all

	IDsInMemory, MoveWithoutSave bool

	MaxSessions, MaxSaved                                 int
	SaveTimeout, CallTimeout, ShutdownTimeout, ResumeWait time.Duration
	SaveWait                                              time.Duration
}

// Calls is the part of callids.Table that this package uses; the methods are documented there. callids.Table tracks the
// calls from an earlier host or another node that haven't joined their sessions' queues yet.
type Calls interface {
	AwaitArrivals(ctx context.Context, r *driver.Request) error
	AwaitJoined(ctx context.Context, id driver.SessionID) error
	AnnounceJobs(ctx context.Context, id driver.SessionID, node string) (finish func(context.Context, error))
}

// Lifecycle adds to a Table everything that involves workers: homes, hooks, departures and moves.
type Lifecycle struct {
	*Table

	Memory *durability.Keeper

	cfg   Config
	life  *lifetime.Lifetime
	pools *poolset.Set
	calls Calls

	closeHooks   places
	expiryHooks  places // limits the close hooks of expired sessions separately, so that their backlog delays no other hook
	stateReaders stateReaders
	stateWrites  stateWrites
	adoptions    adoptions
	shares       *shares

	homeless <-chan *Entry // the sessions from TakeDeparted that need a home; nil: there are none
	stuck    stuckCalls
	dueSaves sync.Map      // from *Entry to its home, a *pool.Member; see expectSaves
	emptying sync.Once     // makes EmptyEndingWorkers run only once
	emptied  chan struct{} // closed when EmptyEndingWorkers has finished

	stopAsked atomic.Pointer[time.Time] // nil: no stop has begun
}

// NewLifecycle returns a Lifecycle, and starts nothing. The caller then creates the pools and the Calls, which both need
// the Lifecycle, and passes them to Connect.
func NewLifecycle(cfg Config, life *lifetime.Lifetime) *Lifecycle {
	l := &Lifecycle{
		cfg: cfg, life: life, closeHooks: make(places, maxCloseHooks), expiryHooks: make(places, maxCloseHooks),
		adoptions: adoptions{by: map[driver.Owner]*adoption{}}, emptied: make(chan struct{}),
	}
	l.Table = newTable(Engine{
		Pool: func(name string) *pool.Pool { return l.pools.Named(name) },
		Kill: func(m *pool.Member, why string) { m.Pool().KillFor(m, why) }, NotifyMoved: l.notifyMoved, NotifyClosed: l.notifyClosed, NotifyExpired: l.notifyExpired,
		Rejoin: l.rejoinInBackground, Restore: l.restoreForEnd, Background: life.Background,
	}, cfg)
	l.isServing = func() bool { return life.Phase() == lifetime.Serving }
	l.Memory = durability.New(durability.Config{
		Sessions: durableSessions{l}, Registry: l.registry, Store: cfg.MemoryStore, Lifetime: life, Log: l.log,
		Member:      func(id driver.WorkerID) *pool.Member { return l.pools.Member(id) },
		LacksMemory: cfg.LacksMemory, CloseHookWait: CloseHookWait, MaxSessions: cfg.MaxSessions, SharePerToken: cfg.SharePerToken,
	})
	l.rest = l.giveUpWorker
	l.engine.Memory = func(s *Entry) checkpoint.Record { return l.Memory.Adopt(s.Durable()) }
	l.engine.Left = l.Memory.NoteLeft
	l.shares = newShares(l.registry.Memories(), cfg.MaxSessions)
	l.ended = &endedStates{states: l.registry}
	return l
}

// Connect gives the Lifecycle its pools and Calls, which can only be created after NewLifecycle.
func (l *Lifecycle) Connect(pools *poolset.Set, calls Calls) { l.pools, l.calls = pools, calls }

// Start starts the goroutines that expire sessions, take checkpoints, and restore the sessions from TakeDeparted. They run
// until ctx ends. Start doesn't block.
func (l *Lifecycle) Start(ctx context.Context) {
	l.life.Go(func() { l.Sweep(ctx) })
	l.life.Go(func() { l.renewConnected(ctx) })
	l.life.Go(func() { l.Memory.Run(ctx) })
	l.life.Go(func() { l.restoreDeparted(ctx) })
	if l.owners != nil && l.Memory.HasStore() {
		l.life.Go(func() { l.saveBeforeMajorityEnds(ctx) })
	}
}

// GiveUp disowns all sessions except local ones, because the node's lease is gone for good. It implements
// host.Host.Disown.
//
// The order matters: GiveUp first takes the sessions out of service, then kills the workers, and only then unpins the
// homes. A frozen worker that was unpinned before the kill could be thawed and keep running.
func (l *Lifecycle) GiveUp() {
	l.ForgetLastHomes()
	l.abandonAdoptions()
	forget := l.DisownAll()
	for _, p := range l.pools.All() {
		for _, m := range p.Bound() {
			m.Pool().KillFor(m, "the node's lease is gone for good")
		}
	}
	forget()
}

// AsOwner runs do for a request from another node, after checking that this node owns the session. Errors: those of
// Admits and of do.
func (l *Lifecycle) AsOwner(ctx context.Context, id driver.SessionID, do func(context.Context, driver.SessionID) error) error {
	if err := driver.ValidateSessionID(id); err != nil {
		return err
	}
	ctx, cancel := l.WithCallTimeout(ctx)
	defer cancel()
	err := l.Admits(ctx, id, 0)
	if err == nil {
		err = do(ctx, id)
	}
	return l.At(err, id)
}

// WithCallTimeout gives ctx the deadline of call_timeout, unless it has a deadline already.
func (l *Lifecycle) WithCallTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, hasOwn := ctx.Deadline(); hasOwn {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, l.cfg.CallTimeout, errdefs.New(errdefs.Deadline, "call_timeout, %s, passed", l.cfg.CallTimeout))
}

// At adds this node and the session's id to err. It returns nil for a nil err.
func (l *Lifecycle) At(err error, id driver.SessionID) error {
	if err == nil {
		return nil
	}
	return errdefs.Locate(err, errdefs.Where{Node: l.cfg.Node, Session: string(id)})
}

// places is a semaphore.
type places chan struct{}

// enter waits for a free place in the semaphore, and reports whether it got the place before ctx ended.
func (p places) enter(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	select {
	case p <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p places) leave() { <-p }
