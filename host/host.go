package host

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/callids"
	"github.com/snakepit-go/snakepit/host/internal/carry"
	"github.com/snakepit-go/snakepit/host/internal/poolset"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/host/internal/toolcatalog"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/host/procrecords"
	"github.com/snakepit-go/snakepit/host/stats"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

// Host runs pools of workers and the calls to them.
type Host struct {
	cfg            Config
	log            hclog.Logger
	instance       string // makes the worker and call ids of this host unique
	pools          *poolset.Set
	tools          *hostTools
	sessions       *sessions.Table
	endedStates    *sessions.EndedStates
	memory         *sessions.Keeper
	stateReaders   stateReaders
	stateWrites    stateWrites
	closeHookSlots chan struct{} // bounds the number of close hooks that run at once
	records        *procrecords.Records
	routes         *routes             // nil: there's only this node
	catalog        toolcatalog.Catalog // the tools of the other nodes
	toolPublisher  *toolcatalog.Publisher
	refused        stats.Failures // calls that failed before they had a pool, and host tools
	adoptions      adoptions
	deadlines      // of calls whose context has none
	lastCallID     atomic.Uint64
	lastWorkerID   atomic.Uint64
	started        time.Time
	epoch          time.Time // the zero of the host's clock; it lies before started, so that the clock is never zero

	reconfiguring chan struct{} // full while Reconfigure or ChangePools changes the pools

	running  atomic.Bool
	leaving  atomic.Bool              // the workers are to outlive the host
	outdated atomic.Pointer[[]string] // the pools of FinishCallsOf
	departed <-chan *sessions.Entry   // the sessions of TakeDeparted; nil: there are none

	leavingSince atomic.Pointer[time.Time] // the time of Leave, also after Stay; nil: there was none
	emptying     sync.Once                 // of emptyEndingWorkers
	emptied      chan struct{}             // closed when that has ended
	stuck        stuckCalls

	gate     *gate
	seated   chan struct{} // closed when the workers and sessions of an earlier host are in place
	stopping chan struct{} // closed when running calls must end
	stopped  chan struct{} // closed when Run returns
	work     sync.WaitGroup

	unwatched unwatched

	callIDs    *callids.Table
	resumables callids.Resumables // the calls in the gate that can be left to the next host
	callsLeft  chan struct{}      // closed when LeaveCalls has closed the pools
	carrier    *carry.Carrier     // nil: no upgrade hands an HTTP port on
}

// New makes a host; nothing runs before [Host.Run]. It fails with invalid_config, and names
// all mistakes at once.
func New(cfg Config) (*Host, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Registry == nil {
		cfg.Registry = checkpoint.NewLocal(cfg.MaxSessions)
	}
	h := &Host{
		cfg:            cfg,
		log:            cfg.Logger,
		instance:       newInstance(),
		tools:          newHostTools(cfg.HostToolLimit, cfg.Logger),
		endedStates:    &sessions.EndedStates{Registry: cfg.Registry},
		closeHookSlots: make(chan struct{}, maxCloseHooks),
		records:        procrecords.New(cfg.Registry, cfg.Node, cfg.Machine, cfg.Logger),
		deadlines:      newDeadlines(cfg),
		started:        time.Now(),
		refused:        stats.NewFailures(),
		adoptions:      adoptions{by: map[driver.Owner]*adoption{}},
		epoch:          time.Now().Add(-1),
		gate:           newGate(),

		callsLeft:     make(chan struct{}),
		emptied:       make(chan struct{}),
		reconfiguring: make(chan struct{}, 1),
		seated:        make(chan struct{}),
		stopping:      make(chan struct{}),
		stopped:       make(chan struct{}),
	}
	h.unwatched.added = make(chan struct{}, 1)
	h.unwatched.stopping = h.stopping
	h.tools.onSameName = h.expectLoss
	h.adoptions.rejoin = h.rejoin
	var o *sessions.Owners
	if cfg.Peers != nil {
		o = sessions.NewOwners(cfg.Registry)
	}
	h.routes = newRoutes(h, o)
	h.sessions = sessions.New(sessions.Engine{
		Pool: func(name string) *pool.Pool { return h.pools.Named(name) },
		Kill: h.killFor, NotifyMoved: h.notifyMoved, NotifyClosed: h.notifyClosed, NotifyExpired: h.notifyExpired, Rejoin: h.rejoinInBackground,
		Restore: h.restoreForEnd, Background: h.background,
		Memory: func(s *sessions.Entry) checkpoint.Record { return h.memory.Adopt(s) },
	}, h.endedStates, o, cfg.MaxSessions, cfg.MaxSaved, h.log)
	h.callIDs = h.newCallIDs()
	h.registerStateTools()
	h.memory = h.newMemoryKeeper()
	var pools []*pool.Pool
	for _, c := range cfg.Pools {
		pools = append(pools, h.newPool(c))
	}
	h.pools = poolset.New(pools, cfg.Launcher)
	h.publishTools()
	return h, nil
}

// publishTools connects the host's tools with the registry's catalogue, when there are several nodes.
func (h *Host) publishTools() {
	if h.routes != nil {
		h.catalog.Registry, _ = h.cfg.Registry.(driver.ToolRegistry)
	}
	h.tools.others = h.catalog.All
	h.toolPublisher = toolcatalog.NewPublisher(h.cfg.Registry, func() []driver.OfferedTool { return h.ownTools("") }, h.log)
	h.tools.changed = h.toolPublisher.Wake
	if len(h.pools.Serving()) == 0 {
		h.toolPublisher.Wake() // an earlier start of this node may have offered tools
	}
}

// newInstance is random, so that ids are never used twice, not even by the next host on the
// same machine.
func newInstance() string {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// Run starts the workers and keeps every pool at its size until ctx ends. From then on new
// calls are refused with draining, while accepted ones, and the calls that they make, may
// finish for ShutdownTimeout. Then the remaining calls are cancelled and, at most
// CancelGrace later, every worker is stopped.
//
// Run returns once no goroutine and no process of the host is left; the error names a
// worker that couldn't be stopped. A host runs once. A host tool that a Go caller runs is a
// goroutine of the host, and Run waits for it too: it must return soon after its context
// ends.
//
// A node that has found no majority yet runs all the same. Its sessions are restored once
// the registry can tell them.
func (h *Host) Run(ctx context.Context) error {
	if h.running.Swap(true) {
		return errdefs.New(errdefs.Conflict, "a host runs only once")
	}
	defer close(h.stopped)
	defer h.callIDs.Close()
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	left := h.reattachWorkers(ctx)
	err := h.restoreSessions(ctx)
	awaitsQuorum := err != nil && h.routes != nil && errdefs.ReasonOf(err) == errdefs.NoQuorum
	if err != nil && !awaitsQuorum {
		h.abortStart()
		return err
	}
	close(h.seated)
	h.callIDs.Settle(life, h.startingReattached())
	if err != nil {
		h.work.Go(func() { h.restoreLater(life) })
	}
	h.work.Go(func() { h.unwatched.run(h.clock) })
	h.startWorkers(life)
	h.work.Go(func() { h.sessions.Sweep(life, h.shortestTTL()) })
	h.work.Go(func() { h.memory.Run(life) })
	h.work.Go(func() { h.restoreDeparted(life) })
	h.work.Go(func() { h.records.Run(life, left) })
	h.work.Go(func() { h.toolPublisher.Run(life) })

	if err := h.shutDown(ctx, func() error { end(); return h.pools.Wait() }); err != nil {
		return err // a goroutine that waits for that worker would never end
	}
	h.gate.wait(context.WithoutCancel(ctx))
	h.work.Wait()
	h.records.Flush(ctx)
	return nil
}

// shutDown ends the calls and then the pools, once ctx has ended. After LeaveCalls the pools come
// first, so that no cancel reaches a worker.
func (h *Host) shutDown(ctx context.Context, endPools func() error) error {
	select {
	case <-ctx.Done():
	case <-h.callsLeft:
	}
	if pool.IsDone(h.callsLeft) {
		defer close(h.stopping)
		h.evacuate(context.WithoutCancel(ctx), h.endingWorkers())
	} else {
		h.drain(ctx)
	}
	return endPools()
}

// abortStart refuses the calls that wait for a host that couldn't start. The survivors stay
// with the launcher.
func (h *Host) abortStart() {
	h.gate.shut(gateClosed)
	for _, p := range h.pools.Serving() {
		p.Close()
	}
}

// startWorkers runs the pools until life ends.
func (h *Host) startWorkers(life context.Context) {
	s := pool.NewRuntime(h.cfg.Launcher, h, h.records, h.cfg.LaunchLimit)
	s.NewID = h.newWorkerID
	s.Leaving = h.leaving.Load
	h.pools.Run(life, s)
}

// drain lets running calls finish for ShutdownTimeout or LeaveWait, and runs the stop hooks on
// workers that end with the host. Then it cancels the calls and gives their tools CancelGrace.
func (h *Host) drain(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	h.gate.shut(gateDraining)
	timeout := h.cfg.ShutdownTimeout
	if h.leaving.Load() {
		timeout = h.cfg.LeaveWait
	}
	end := time.Now().Add(timeout)
	if !h.awaitCallsUnlessStuck(ctx, timeout) {
		h.log.Warn("calls are cut short", "calls", h.gate.inside.Load(), "after", timeout)
	} else if h.leaving.Load() {
		h.emptyEndingWorkers(ctx)
	}
	if !h.leaving.Load() {
		h.runStopHooks(ctx, h.Workers(""), time.Until(end))
	}
	h.gate.shut(gateClosed)
	var grace time.Duration
	for _, p := range h.pools.All() {
		p.Close()
		grace = max(grace, p.Config().CancelGrace)
	}
	close(h.stopping)
	if h.leaving.Load() {
		h.emptyEndingWorkers(ctx)
	}
	h.gate.waitFor(ctx, grace)
	h.sealMemory(ctx)
}

// Leave tells Run not to stop the workers that can go on without the host.
// Calls under way may finish for LeaveWait, and the next host finds the workers with what
// they hold in memory. It's called before Run's context ends.
func (h *Host) Leave() {
	h.leavingSince.Store(new(time.Now()))
	h.leaving.Store(true)
}

// Stay takes Leave back: the workers that Run hasn't left yet are stopped at its end.
func (h *Host) Stay() { h.leaving.Store(false) }

// Seated is closed once Run has put the workers of an earlier host into their seats, and
// its sessions into the table. A call that comes before may take a session's home for dead.
func (h *Host) Seated() <-chan struct{} { return h.seated }

// shortestTTL is the shortest time to live of any pool's sessions; zero: they never expire.
func (h *Host) shortestTTL() (shortest time.Duration) {
	for _, p := range h.pools.Serving() {
		if ttl := p.Config().SessionTTL; ttl > 0 && (shortest == 0 || ttl < shortest) {
			shortest = ttl
		}
	}
	return shortest
}

// Ready blocks until every pool has all its workers. It returns start_failed at once when a
// pool can't start its first worker, with what the worker said, and pool_starting or
// cancelled when ctx ends first.
func (h *Host) Ready(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, p := range h.pools.Serving() {
		group.Go(func() error { return p.AwaitWorkers(ctx, 0) })
	}
	return group.Wait()
}

// ReadyPool blocks until n workers of a pool are ready; zero: all that the pool should
// have. It fails as Ready does, and with pool_not_found.
func (h *Host) ReadyPool(ctx context.Context, pool string, n int) error {
	p := h.pools.Named(pool)
	if p == nil {
		return h.poolNotFound(pool)
	}
	return p.AwaitWorkers(ctx, n)
}

// Offer makes a function callable as a host tool, until remove is called. It fails with
// exists when the name is taken by another host tool; with invalid_tool_name; and with
// invalid_arguments.
//
// When a pool has a tool of the same name, now or later, calls that don't name the pool get
// the host tool, and the log says so. A tool that Yields leaves them to the pool's.
func (h *Host) Offer(tool HostTool) (remove func(), err error) {
	if err := h.checkNameIsFree(&tool); err != nil {
		return nil, err
	}
	if remove, err = h.tools.offer(tool); err != nil {
		return nil, err
	}
	for _, p := range h.pools.Serving() {
		if added := h.tools.find(tool.Name); added != nil { // nil: it was removed already
			h.tools.noteSameName(added, p)
		}
	}
	return remove, nil
}

// ServeTool implements [ToolServer]. It runs an exposed host tool for a worker: on another
// node when this one has no such tool. Calls that the tool makes with its context share its
// deadline and may run while the host drains.
func (h *Host) ServeTool(ctx context.Context, from driver.WorkerID, inv driver.Invocation) ([]byte, error) {
	ctx, cancel := until(ctx, inv.Deadline)
	defer cancel()
	result, err := h.traceTool(ctx, h.callerLineage(from, inv), inv)
	if err != nil {
		return nil, errdefs.Locate(err, errdefs.Where{
			Node: h.cfg.Node, Worker: string(from), Session: string(inv.Session), Tool: names.Cut(inv.Tool), Call: inv.ID,
		})
	}
	return result, nil
}

// atSession adds the session to an error, if there is one.
func (h *Host) atSession(err error, id driver.SessionID) error {
	if err == nil {
		return nil
	}
	return errdefs.Locate(err, errdefs.Where{Node: h.cfg.Node, Session: string(id)})
}

// Sessions lists the sessions that the registry has, sorted by id.
func (h *Host) Sessions(ctx context.Context) ([]driver.Session, error) {
	return h.cfg.Registry.Sessions(ctx)
}

func (h *Host) newWorkerID(pool string) driver.WorkerID {
	return driver.WorkerID(pool + "-" + h.instance + "-" + strconv.FormatUint(h.lastWorkerID.Add(1), 10))
}

func (h *Host) newCallID() string {
	var digits [20]byte
	return h.instance + "-" + string(strconv.AppendUint(digits[:0], h.lastCallID.Add(1), 10))
}
