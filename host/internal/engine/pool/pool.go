package pool

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/singleflight"

	"github.com/snakepit-go/snakepit/host/internal/engine/fairqueue"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Pool is a set of seats for one adapter, the workers in them, and the queue of calls that
// wait for one.
//
// Two invariants hold. While a call waits for any worker, no slot is free; while a call
// waits for a certain worker, that worker has no free slot, because a release grants the slot
// at once. And each grant is released exactly once. A call that awaits a worker with its key
// counts as waiting for that worker.
type Pool struct {
	awaitsOnOneSlot atomic.Bool // as in the description of its newest worker

	leavesCalls   atomic.Bool // busy workers are left to the next host too
	reconfiguring atomic.Bool // Reconfigure runs

	name      string
	epoch     time.Time              // just before the pool was made
	conf      atomic.Pointer[Config] // a live change replaces the pointer
	env       Env
	log       hclog.Logger
	tools     atomic.Pointer[Toolset] // nil until a worker has been ready
	calls     *stats.Calls
	toolCalls stats.Tools
	checks    singleflight.Group // of Check
	stops     chan struct{}      // has an element for each session's worker that is being stopped
	recycled  stats.Counters[poolstatus.RecycleCause]
	event     events
	readPaths readPaths
	arrived   atomic.Uint64 // counts the calls that have waited for any worker
	sizing
	breaker       *breaker
	created       time.Time
	queueFullTold atomic.Int64 // when EventQueueFull was last emitted, in nanoseconds since created; 0: never
	hasHadMovers  atomic.Bool  // a call has used Ticket.AllowMoving

	spareWaiters sync.Pool // of waiters

	mu             sync.Mutex // guards all below, for memory only
	loss           memoryLoss
	members        []*Member // by seat; the newest worker of each
	spares         []*spare  // without a seat; those that start or stop as well
	spareFaults    int       // spare workers that failed since the reconciler looked
	serving        map[driver.WorkerID]*Member
	idle           fairqueue.Fifo[*Member]  // workers that run no call, the latest used first
	partly         fairqueue.Fifo[*Member]  // workers with a free slot beside running calls
	occupied       fairqueue.Fifo[*Member]  // workers whose free slots may all be for batches
	full           fairqueue.Fifo[*Member]  // workers that have room for prefetched calls alone
	queue          fairqueue.Queue[*waiter] // calls that take any worker
	waiting        int                      // calls with a ticket: in a queue, or waiting for their session's turn
	holders        holders                  // those calls
	stalled        int                      // calls that hold a slot while calls of their own wait for one
	ready          int
	readySlots     int // slots of the ready workers
	replaced       uint64
	startErr       error                 // why the newest worker couldn't start; nil when it could
	changed        chan struct{}         // closed and renewed when a worker gets ready or fails to, and when the pool is resized or closed
	refusal        func() *errdefs.Error // nil: the pool isn't closed
	everReady      bool
	want           int  // how many workers the pool should have, replacements that aren't ready not counted
	notifyWaiting  bool // the reconciler is to be woken when a call waits
	usage          usage
	auto           autoPrefetch
	keys           *keyCaches              // nil until a call has needed a keyed resource
	arrivals       fairqueue.Fifo[*waiter] // calls that wait for any worker, in order of arrival
	parkedForAny   fairqueue.Fifo[*waiter] // parked calls that take any worker, in the order of their turns
	parkedRound    uint64                  // the latest round in which a parked call has had its turn
	everParked     uint64                  // counts the calls that were parked
	movers         fairqueue.Fifo[*waiter] // calls that wait for their home, and whose sessions may move to a free worker
	shortWaitOver  sharedTimer
	moversWaitOver sharedTimer // the same for calls whose sessions may move
}

// Env is what a pool needs of its host.
type Env struct {
	Node string // names the host in errors and status
	Log  hclog.Logger
	Tell func(poolstatus.Event) // is called with each event, and doesn't block; may be nil
	// LeaseLost reports whether the node has lost its lease: its workers are frozen
	// then, and later killed. Nil: the node needs no lease.
	LeaseLost func() bool
	// Go runs a function in a goroutine that the host waits for. Only a goroutine of the
	// host calls it.
	Go func(func())
	// ToolsChanged is called when a worker may have brought other tools; may be nil.
	ToolsChanged func()
	// HandOver takes the sessions whose home is m off it, since m is to be stopped in order.
	// It blocks until that's done or ctx ends. May be nil.
	HandOver func(ctx context.Context, m *Member)
	// TrySaves fails if a session of m would lose what its worker holds, were m to end now. It's asked before a swap,
	// which no worker can outlast. May be nil.
	TrySaves func(ctx context.Context, m *Member) error
	// Evacuate saves what a worker that gets no more calls has of sessions' memory, before the worker is stopped.
	// It blocks until that's done or ctx ends. May be nil.
	Evacuate func(ctx context.Context, m *Member)
	// Resume takes the calls of a reattached worker, and releases their grants. It doesn't block. May be nil.
	Resume func(Kept)
	// ToolServer gives what answers the calls of a worker that begins with a configuration; nil: the Runtime's does.
	ToolServer func(began *Config) driver.ToolServer
}

// New makes a pool without workers. Run starts them.
func New(cfg Config, host Env) *Pool {
	if host.LeaseLost == nil {
		host.LeaseLost = func() bool { return false }
	}
	if host.Evacuate == nil {
		host.Evacuate = func(context.Context, *Member) {}
	}
	if host.ToolsChanged == nil {
		host.ToolsChanged = func() {}
	}
	p := &Pool{
		name:     cfg.Name,
		epoch:    time.Now().Add(-time.Nanosecond),
		env:      host,
		calls:    stats.NewCalls(),
		recycled: stats.NewCounters(poolstatus.RecycleAge, poolstatus.RecycleCalls, poolstatus.RecycleMemory, poolstatus.RecycleReload),
		event:    events{pool: cfg.Name, tell: host.Tell},
		log:      host.Log.With("pool", cfg.Name),
		sizing:   newSizing(),
		stops:    make(chan struct{}, sessionStopsAtOnce),
		created:  time.Now(),
		serving:  map[driver.WorkerID]*Member{},
		changed:  make(chan struct{}),
		want:     cfg.atFirst(),
	}
	p.conf.Store(&cfg)
	p.readPaths.requests = make(chan chan<- *look)
	p.breaker = newBreaker(cfg.Name, func() Breaker { return p.Config().Breaker }, p.tellBreaker)
	return p
}

// Config is the present configuration. It must not be changed.
func (p *Pool) Config() *Config { return p.conf.Load() }

// Name is the name of the pool.
func (p *Pool) Name() string { return p.name }

// Calls counts the pool's calls.
func (p *Pool) Calls() *stats.Calls { return p.calls }

// ToolCalls counts the pool's calls by tool.
func (p *Pool) ToolCalls() *stats.Tools { return &p.toolCalls }

// isClosed reports whether the pool refuses all calls. The pool's mutex is held.
func (p *Pool) isClosed() bool { return p.refusal != nil }

// Close refuses all calls that wait, and all later ones, with draining.
func (p *Pool) Close() { p.CloseWith(driver.Draining) }

// CloseWith is Close with another error, unless the pool is closed already.
func (p *Pool) CloseWith(refusal func() *errdefs.Error) {
	var out replies
	draining := func(*waiter) error { return p.refusal() }
	p.mu.Lock()
	if !p.isClosed() {
		p.refusal = refusal
	}
	p.rejectAll(&p.queue, draining, &out)
	for _, m := range p.members {
		if m.pins != nil {
			p.rejectAll(&m.pins.Queue, draining, &out)
		}
	}
	changed := p.renewChanged()
	p.mu.Unlock()
	out.send()
	p.flushAllParked()
	close(changed)
}

// renewChanged returns the channel that the caller closes after unlocking the mutex.
func (p *Pool) renewChanged() chan struct{} {
	old := p.changed
	p.changed = make(chan struct{})
	return old
}

// fullAgain is how often EventQueueFull is emitted at most.
const fullAgain = time.Second

// TellIfFull emits EventQueueFull if err is queue_full, but not for each refused call.
func (p *Pool) TellIfFull(err error) {
	if err == nil || errdefs.ReasonOf(err) != errdefs.QueueFull {
		return
	}
	now := int64(time.Since(p.created))
	last := p.queueFullTold.Load()
	if last != 0 && now-last < int64(fullAgain) {
		return
	}
	if p.queueFullTold.CompareAndSwap(last, max(now, 1)) {
		p.event.emit(poolstatus.EventQueueFull, "", errdefs.QueueFull, err.Error())
	}
}
