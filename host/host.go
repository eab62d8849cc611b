package host

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/lifetime"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/poolset"
	"github.com/snakepit-go/snakepit/host/internal/engine/procrecords"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/host/internal/engine/toolcatalog"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/internal/stats"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Host runs pools of workers and the calls to them.
type Host struct {
	cfg  Config
	log  hclog.Logger
	life *lifetime.Lifetime

	pools         *poolset.Set
	tools         *toolcatalog.HostTools
	sessions      *sessions.Lifecycle
	records       *procrecords.Records
	routes        *routes             // nil: there's only this node
	catalog       toolcatalog.Catalog // the tools of the other nodes
	toolPublisher *toolcatalog.Publisher
	refused       stats.Failures // calls that failed before they had a pool, and host tools
	deadlines                    // of calls whose context has none
	started       time.Time
	epoch         time.Time // the zero of the host's clock; it lies before started, so that the clock is never zero

	reconfiguring chan struct{} // full while Reconfigure or ChangePools changes the pools
	running       atomic.Bool
	seated        chan struct{}     // closed when the workers and sessions of an earlier host are in place
	spareTrial    chan *memoryTrial // hands a trial from one move between pools to the next
	unwatched     unwatched

	callIDs  *callids.Table
	stored   jobs.Stored
	resolver resolver
	peer     Peer
	handover Handover
}

// New makes a host; nothing runs before [Host.Run]. It fails with invalid_config, and names
// all mistakes at once.
func New(cfg Config) (*Host, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	if cfg.Registry == nil {
		cfg.Registry = registry.NewLocal(cfg.MaxSessions)
	}
	h := &Host{
		cfg:           cfg,
		log:           cfg.Logger,
		life:          lifetime.New(),
		records:       procrecords.New(cfg.Registry, cfg.Node, cfg.Machine, cfg.Logger),
		deadlines:     newDeadlines(cfg),
		started:       time.Now(),
		refused:       stats.NewFailures(),
		epoch:         time.Now().Add(-1),
		reconfiguring: make(chan struct{}, 1),
		seated:        make(chan struct{}),
		spareTrial:    make(chan *memoryTrial),
	}
	h.peer.host, h.handover.host = h, h
	h.unwatched.added = make(chan struct{}, 1)
	h.unwatched.stopping = h.life.Stopping()
	var owners *sessions.Owners
	if cfg.Peers != nil {
		owners = sessions.NewOwners(cfg.Registry)
	}
	h.routes = newRoutes(h, owners)
	if h.routes != nil {
		h.catalog.Registry = cfg.Registry
	}
	h.toolPublisher = toolcatalog.NewPublisher(cfg.Registry, func() []driver.OfferedTool { return h.ownTools("") }, h.log)
	h.tools = toolcatalog.NewHostTools(cfg.HostToolLimit, h.catalog, h.toolPublisher.Wake, h.handover.expectLoss, h.log)
	h.sessions = sessions.NewLifecycle(sessions.Config{
		Node: cfg.Node, Log: h.log, Registry: cfg.Registry, Owners: owners, Peers: cfg.Peers, Catalog: h.catalog,
		Reattacher: cfg.Launcher, Adopt: cfg.Adopt, Retires: cfg.Retires, MaxSessions: cfg.MaxSessions, MaxSaved: cfg.MaxSaved,
		SaveTimeout: cfg.SaveTimeout, CallTimeout: cfg.CallTimeout, ShutdownTimeout: cfg.ShutdownTimeout, ResumeWait: cfg.ResumeWait, SaveWait: cfg.SaveWait,
		Offers: h.tools.Exposes, LacksMemory: cfg.LacksMemory, IDsInMemory: cfg.IDsInMemory, MoveWithoutSave: cfg.MoveWithoutSave,
		MemoryStore: cfg.MemoryStore, HasDueJob: h.hasDueJob, MayHaveJob: h.mayHaveJob, SharePerToken: cfg.SessionSharePerToken,
	}, h.life)
	h.callIDs = h.newCallIDs()
	h.offerSessionTools()
	var pools []*pool.Pool
	for _, c := range cfg.Pools {
		pools = append(pools, h.newPool(c))
	}
	h.pools = poolset.New(pools, cfg.Launcher)
	h.sessions.Connect(h.pools, h.callIDs)
	h.resolver = resolver{pools: h.pools, tools: h.tools, sessions: h.sessions, catalog: h.catalog, registry: cfg.Registry, log: h.log}
	h.stored = jobs.None{}
	if cfg.StoredJobs != nil {
		h.stored = cfg.StoredJobs(h, h.jobLookups())
	}
	if len(pools) == 0 {
		h.toolPublisher.Wake() // an earlier start of this node may have offered tools
	}
	return h, nil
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
	defer h.life.Advance(lifetime.Stopped)
	defer h.callIDs.Close()
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	left := h.handover.reattachWorkers(ctx)
	err := h.handover.restoreSessions(ctx)
	awaitsQuorum := err != nil && h.routes != nil && errdefs.ReasonOf(err) == errdefs.NoQuorum
	if err != nil && !awaitsQuorum {
		h.abortStart()
		return err
	}
	close(h.seated)
	h.callIDs.Settle(running, h.sessions.StartingReattached())
	if err != nil {
		h.life.Go(func() { h.handover.restoreLater(running) })
	}
	h.life.Go(func() { h.unwatched.run(h.clock) })
	h.startWorkers(running)
	h.sessions.Start(running)
	h.life.Go(func() { h.records.Run(running, left) })
	h.life.Go(func() { h.toolPublisher.Run(running) })

	if err := h.shutDown(ctx, func() error { end(); return h.pools.Wait() }); err != nil {
		return err // a goroutine that waits for that worker would never end
	}
	h.life.AwaitEmpty(context.WithoutCancel(ctx))
	h.life.Wait()
	h.records.Flush(ctx)
	return nil
}

// shutDown ends the calls and then the pools, once ctx has ended. After LeaveCalls the pools come
// first, so that no cancel reaches a worker.
func (h *Host) shutDown(ctx context.Context, endPools func() error) error {
	select {
	case <-ctx.Done():
	case <-h.life.CallsLeft():
	}
	switch {
	case pool.IsDone(h.life.CallsLeft()):
	case h.life.IsDetaching():
		h.handover.detach(context.WithoutCancel(ctx))
	default:
		h.drain(ctx)
	}
	if pool.IsDone(h.life.CallsLeft()) {
		defer h.life.Advance(lifetime.Stopping)
		h.sessions.Evacuate(context.WithoutCancel(ctx), h.sessions.EndingWorkers())
	}
	return endPools()
}

// abortStart refuses the calls that wait for a host that couldn't start. The survivors stay
// with the launcher.
func (h *Host) abortStart() {
	h.life.Advance(lifetime.Closed)
	for _, p := range h.pools.Serving() {
		p.Close()
	}
}

// startWorkers runs the pools until running ends.
func (h *Host) startWorkers(running context.Context) {
	s := pool.NewRuntime(h.cfg.Launcher, h, h.records, h.cfg.LaunchLimit)
	s.NewID = h.life.NewWorkerID
	s.Leaving = h.life.IsLeaving
	h.pools.Run(running, s)
}

// drain lets running calls finish for ShutdownTimeout or LeaveWait, and runs the stop hooks on
// workers that end with the host. Then it cancels the calls and gives their tools CancelGrace,
// unless it leaves them to the next host.
func (h *Host) drain(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	h.life.Advance(lifetime.Draining)
	timeout := h.cfg.ShutdownTimeout
	if h.life.IsLeaving() {
		timeout = h.cfg.LeaveWait
	}
	end := time.Now().Add(timeout)
	if !h.sessions.AwaitCallsUnlessStuck(ctx, timeout) {
		if pool.IsDone(h.life.CallsLeft()) || h.handover.LeaveOverdueCalls() { //nolint:contextcheck // the save hooks have a time of their own
			return
		}
		h.log.Warn("calls are cut short", "calls", h.life.Inside(), "after", timeout)
	} else if h.life.IsLeaving() {
		h.sessions.EmptyEndingWorkers(ctx)
	}
	if !h.life.IsLeaving() {
		h.sessions.EndResources(ctx, h.Workers(""), time.Until(end))
	}
	h.life.Advance(lifetime.Closed)
	grace := h.closePools()
	h.life.Advance(lifetime.Stopping)
	if h.life.IsLeaving() {
		h.sessions.EmptyEndingWorkers(ctx)
	}
	h.life.AwaitEmptyFor(ctx, grace)
	h.sessions.SealMemory(ctx)
}

// closePools refuses the calls that wait for workers, and returns the longest CancelGrace.
func (h *Host) closePools() (grace time.Duration) {
	for _, p := range h.pools.All() {
		p.Close()
		grace = max(grace, p.Config().CancelGrace)
	}
	return grace
}

// NoteStop says that a stop has begun, although Run's context ends later. Config.SaveWait counts from now on.
func (h *Host) NoteStop() { h.sessions.NoteStop() }

// Seated is closed once Run has put the workers of an earlier host into their seats, and
// its sessions into the table. A call that comes before may take a session's home for dead.
func (h *Host) Seated() <-chan struct{} { return h.seated }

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
		return h.resolver.poolNotFound(pool)
	}
	return p.AwaitWorkers(ctx, n)
}

// Sessions lists the sessions that the registry has, sorted by id.
func (h *Host) Sessions(ctx context.Context) ([]driver.Session, error) {
	return h.cfg.Registry.Sessions(ctx)
}
