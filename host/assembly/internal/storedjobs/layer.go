package storedjobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/conceal"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	openTimeout = 20 * time.Second
	openRetry   = time.Second
	// rescueWait is how long after its start a host may take to join the jobs of the last host.
	rescueWait = 5 * time.Second
	// otherClusterWait is how long a host waits for another cluster to leave its database, as after a restore. It doesn't try
	// for longer, because after an outage of the database that cluster's store would look abandoned.
	otherClusterWait = 10 * time.Second
)

// Config describes the stored jobs of one host.
type Config struct {
	Engine *host.Host
	Driver jobstore.Driver // nil: the program has none
	// Store lacks Owner, and the functions that make its runs. Its Path is empty for a host without a data directory.
	Store  jobstore.Config
	IsNode bool
	// SkipsSchedules says that this host neither changes nor runs the schedules that tools declare.
	SkipsSchedules bool
	// Owner returns the id of the host's registry; empty: it has none yet.
	Owner func() string
	// MayStart reports whether this node should start jobs now.
	MayStart func() bool
	// Token fails with unauthenticated if no valid token has a name.
	Token  func(name string) (*access.Principal, error)
	Issuer string // of the JWTs that the host accepts; empty: none
	// CheckRoom fails with disk_full if the data directory should take no more bytes.
	CheckRoom func(bytes int) error
	// Audit records what an operator has asked for.
	Audit func(ctx context.Context, action string, r jobwire.Request, err error)
	// Timeout bounds an attempt whose plan has no timeout.
	Timeout time.Duration
	// IDsLast is for how long the engine knows that a call with an id has begun; zero: a crash makes it forget.
	IDsLast time.Duration
}

// Layer has the stored jobs of one host. It opens the store when that exists, or at the first submission.
type Layer struct {
	cfg       Config
	lookups   jobs.Lookups
	shares    shares
	pauses    pauses
	bounds    bounds
	schemas   schemas
	concealed *conceal.Log
	started   time.Time
	ctx       context.Context //nolint:containedctx // It ends the goroutine that a first submission starts.
	end       context.CancelFunc

	hasUnusedFile bool // the data directory has a store that this host doesn't run

	scheduleWarnings, missedRuns atomic.Pointer[[]string]

	isStopping atomic.Bool
	heldPools  atomic.Pointer[[]string]
	backups    atomic.Int64 // how many hold the jobs of sessions
	isUsed     atomic.Bool  // the store is open, or is being opened
	store      atomic.Pointer[jobstore.Store]
	openErr    atomic.Pointer[error] // of the latest try

	mu      sync.Mutex    // guards tried, and the start of running
	tried   chan struct{} // closed after the first try to open the store; nil: nothing has asked for that
	running sync.WaitGroup
}

// New makes the layer, for host.Config.StoredJobs.
func New(cfg Config, lookups jobs.Lookups) *Layer {
	l := &Layer{cfg: cfg, lookups: lookups, concealed: conceal.NewLog(cfg.Store.Log), started: time.Now()}
	l.ctx, l.end = context.WithCancel(context.Background())
	l.pauses.crashes, l.pauses.missing = map[toolOfPool]streak{}, map[toolOfPool]absence{}
	l.shares.read = l.lookups.Shares
	l.hasUnusedFile = l.hasFile() && (cfg.Store.URL != "" || l.refuseWithoutStore() != nil)
	return l
}

// Start opens a store that exists, in the background.
func (l *Layer) Start() {
	if l.hasStore() {
		l.begin()
	}
}

// AwaitRescues blocks briefly until a single host that has just started has joined the jobs of the last host. A stop would
// otherwise end the workers that have their outcomes.
func (l *Layer) AwaitRescues(ctx context.Context) {
	if !l.isUsed.Load() || l.cfg.IsNode {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, l.started.Add(rescueWait))
	defer cancel()
	store, err := l.open(ctx)
	for err == nil {
		var summary jobwire.Summary
		summary, err = store.Summary(ctx)
		if summary.Running <= int64(l.Running()) || !sleep.For(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// Close stores the last outcomes, and closes the store. The engine has ended.
func (l *Layer) Close() {
	l.mu.Lock()
	l.end()
	l.mu.Unlock()
	l.running.Wait()
}

// Census returns what the store knew a moment ago, with its time by this node's clock. It doesn't block.
func (l *Layer) Census() (summary jobwire.Summary, ended map[jobwire.State]uint64, isOpen bool) {
	store := l.store.Load()
	if store == nil {
		return summary, nil, false
	}
	census := (*store).Census()
	if census.OldestDue != 0 {
		census.OldestDue += time.Since((*store).Now()).Microseconds()
	}
	return census.Summary, census.Ended, true
}

// Warnings says why stored jobs don't run. It doesn't block.
func (l *Layer) Warnings() (all []string) {
	var census jobstore.Census
	if store := l.store.Load(); store != nil {
		census = (*store).Census()
	} else if err := l.openErr.Load(); err != nil {
		census.Trouble = *err
	}
	if errors.Is(census.Trouble, jobstore.ErrDamaged) {
		all = append(all, "no stored job runs, and none can be submitted: "+errdefs.Of(census.Trouble).Message+"; "+errdefs.Of(census.Trouble).Hint)
	} else if census.Trouble != nil {
		all = append(all, "stored jobs wait, and none can be submitted: "+errdefs.Of(census.Trouble).Message)
	}
	if pool := census.OldestPool; census.OldestDue != 0 && pool != "" && !slices.Contains(l.cfg.Engine.Pools(), pool) && len(l.cfg.Engine.Tools(pool)) == 0 {
		all = append(all, "stored jobs wait for the pool "+pool+", which no node has: bring it back, or cancel or replace those jobs")
	}
	if pools := l.heldPools.Load(); pools != nil && l.RunningIn(*pools) > 0 {
		all = append(all, "an upgrade waits for the running jobs of the pools that it changes, "+strings.Join(*pools, ", ")+": `snakepit jobs --state running` lists them")
	}
	if census.HasBlocked {
		all = append(all, "stored jobs are blocked by jobs that have failed or were cancelled: `snakepit jobs --state queued` names those; retry them, or cancel the blocked ones")
	}
	if census.Unreadable > 0 {
		all = append(all, fmt.Sprintf("%d stored jobs are damaged or can't be read, and don't run; they are kept as unreadable in the tables job and inbox: "+
			"submit them anew with replace, delete those rows, or mend them and restart or upgrade a host", census.Unreadable))
	}
	if census.DamagedFinished > 0 {
		all = append(all, fmt.Sprintf("at least %d finished jobs have damaged rows, so their outcomes can't be read, and the disk may be failing: "+
			"`snakepit jobs` lists them; let them expire, or submit them anew with replace if they may run twice", census.DamagedFinished))
	}
	if l.hasUnusedFile {
		all = append(all, "the jobs in "+jobstore.File+" don't run, since only a single host with the driver for SQLite and without job_database runs them: "+
			"let such a host finish them, or stop this host and remove their folder")
	}
	if census.Paused != "" {
		all = append(all, census.Paused+": `snakepit jobs` lists them, and `snakepit jobs resume` lets them run")
	}
	return slices.Concat(all, loadTexts(&l.scheduleWarnings), loadTexts(&l.missedRuns), l.pauses.warnings())
}

func loadTexts(p *atomic.Pointer[[]string]) []string {
	if texts := p.Load(); texts != nil {
		return *texts
	}
	return nil
}

// Snapshot copies the store to a new file, if it's one of this host's data directory. It fails with
// jobstore.ErrDamaged for a damaged store.
func (l *Layer) Snapshot(ctx context.Context, path string) (written bool, err error) {
	if l.cfg.Store.URL != "" || !l.hasStore() {
		return false, nil
	}
	store, err := l.open(ctx)
	if err == nil {
		err = store.Snapshot(ctx, path)
	}
	if errdefs.ReasonOf(err) != errdefs.HostUnreachable {
		return err == nil, err
	}
	e := errdefs.New(errdefs.Internal, "no backup is written, because %s can't be copied: %s", jobstore.File, errdefs.MessageOf(err))
	e.Hint = "check the disk of the data directory, and back up again"
	return false, e
}

// hasStore reports whether a store exists that this host can use. A lost file counts, so that its loss is told.
func (l *Layer) hasStore() bool {
	return l.isUsed.Load() || (l.refuseWithoutStore() == nil && (l.cfg.Store.URL != "" || l.hasFile() || exists(jobstore.TallyOf(l.cfg.Store.Path))))
}

func (l *Layer) hasFile() bool { return exists(l.cfg.Store.Path) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// refuseWithoutStore names what a host lacks for stored jobs.
func (l *Layer) refuseWithoutStore() error {
	var e *errdefs.Error
	switch {
	case l.cfg.Store.Path == "":
		e = errdefs.New(errdefs.InvalidConfig, "this host has no data directory, so it can't store a job")
		e.Path, e.Hint = "data_dir", "set the knob data_dir"
	case l.cfg.IsNode && l.cfg.Store.URL == "":
		e = errdefs.New(errdefs.InvalidConfig, "a cluster keeps its jobs in PostgreSQL, and this node has no database")
		e.Path, e.Hint = "job_database", "set the knob job_database on all nodes"
	case l.cfg.Driver == nil:
		e = errdefs.New(errdefs.InvalidConfig, "this program has no driver for stored jobs")
		e.Hint = "set embed.Config.Jobs to sqlite.Driver() or postgres.Driver()"
	default:
		return nil
	}
	return e
}

// open returns the store, and makes it if needed.
func (l *Layer) open(ctx context.Context) (jobstore.Store, error) {
	if store := l.store.Load(); store != nil {
		return *store, nil
	}
	if err := l.refuseWithoutStore(); err != nil {
		return nil, err
	}
	select {
	case <-l.begin():
	case <-l.ctx.Done():
		return nil, errdefs.New(errdefs.Draining, "the host stops")
	case <-ctx.Done():
		return nil, errdefs.Ended(ctx, "while the store of jobs was opened")
	}
	if store := l.store.Load(); store != nil {
		return *store, nil
	}
	return nil, *l.openErr.Load()
}

// existing is open for a caller that makes no job; nil: the host has no jobs.
func (l *Layer) existing(ctx context.Context) (jobstore.Store, error) {
	if !l.hasStore() {
		return nil, nil //nolint:nilnil // That's no failure.
	}
	return l.open(ctx)
}

// begin starts the goroutine of the store, once.
func (l *Layer) begin() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tried == nil && l.ctx.Err() == nil {
		tried := make(chan struct{})
		l.tried = tried
		l.isUsed.Store(true)
		l.running.Go(func() { l.run(l.ctx, sync.OnceFunc(func() { close(tried) })) })
	}
	return l.tried
}

func (l *Layer) run(ctx context.Context, noteTry func()) {
	var refusedSince time.Time
	for {
		store, err := l.tryOpening(ctx)
		if err == nil {
			l.store.Store(&store)
			noteTry()
			store.Run(ctx)
			return
		}
		if l.openErr.Swap(&err) == nil && ctx.Err() == nil {
			l.cfg.Store.Log.Error("stored jobs wait, and none can be submitted", "error", err)
		}
		noteTry()
		isRefused := errors.Is(err, jobstore.ErrTaken)
		if isRefused && refusedSince.IsZero() {
			refusedSince = time.Now()
		}
		isFinal := errors.Is(err, jobstore.ErrDamaged) || (isRefused && time.Since(refusedSince) > otherClusterWait)
		if isFinal || !sleep.For(ctx, openRetry) {
			return
		}
	}
}

func (l *Layer) tryOpening(ctx context.Context) (jobstore.Store, error) {
	joining, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	cfg := l.cfg.Store
	cfg.Limits, cfg.MaxRunning, cfg.Run, cfg.Release = l.limits, l.maxRunning, l.attempt, l.release
	cfg.Refusal, cfg.IsSuspect, cfg.Failed = l.pauses.refusal, l.pauses.isSuspect, (&failureLog{log: cfg.Log}).note
	for cfg.Owner = l.cfg.Owner(); cfg.Owner == ""; cfg.Owner = l.cfg.Owner() {
		if !sleep.For(joining, 20*time.Millisecond) {
			return nil, errdefs.New(errdefs.NoQuorum, "this node is in no cluster yet")
		}
	}
	return l.cfg.Driver.Open(ctx, cfg)
}

// since is time.Since for a time of a job, which is the database's. The store is open.
func (l *Layer) since(t time.Time) time.Duration { return (*l.store.Load()).Now().Sub(t) }

func (l *Layer) limits() map[string]int {
	if !l.cfg.MayStart() {
		return nil
	}
	limits := l.shares.limits()
	maps.DeleteFunc(limits, func(pool string, _ int) bool { return l.isHeld(pool) })
	return limits
}
