package assembly

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/assembly/internal/erasure"
	"github.com/snakepit-go/snakepit/host/assembly/internal/node"
	"github.com/snakepit-go/snakepit/host/assembly/internal/storedjobs"
	"github.com/snakepit-go/snakepit/host/assembly/internal/telemetry"
	"github.com/snakepit-go/snakepit/host/internal/doors/activity"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/host/internal/doors/socket"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/discover"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/joining"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/putbuffer"
	"github.com/snakepit-go/snakepit/internal/sockets"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Host is a host inside this program. It implements snakepit.Caller.
type Host struct {
	// prepare sets these.
	cfg       Config
	set       settings // the settings that the host was started with
	applied   *appliedConfig
	logger    hclog.Logger
	logPolicy *logging.Policy
	dirs      *datadir.Dirs
	record    Record
	shared    *socket.Shared       // the socket of the knob socket; nil: none
	probes    *probesServer        // nil: no listener for health checks
	inherited *upgrade.Inheritance // nil: the host doesn't take over from another process
	audit     *auditLog
	stranded  strandedSessions
	unsaved   unsavedSessions
	upgrader  upgrader
	activity  activity.Server
	buffers   putbuffer.Set

	// openParts sets these.
	telemetry  *telemetry.Hub
	callLog    *calllog.Log
	gpuMemory  hardware.MemoryReader
	http       httpUpgrade
	web        *web.Server // nil: no HTTP listener
	ledger     *ledger.Ledger
	launcher   *restoringLauncher
	node       *node.Node    // nil: the host isn't a node of a cluster
	registry   *cluster.Node // nil: in memory
	memory     hostMemory
	tokens     hostTokens
	overrides  *overrideStore
	unloadable *unloadableRetry
	reloader   *reloader
	deploys    *deploy.Reconciler // nil: the host takes no deploys
	jobs       *storedjobs.Layer
	engine     *host.Host
	watchers   *watchers
	health     *healthChecks
	journal    *keptresults.Journal // nil: results stay in memory
	eraser     *erasure.Eraser
	leftJobs   *leftJobs
	lastCalls  *lastCalls
	caller     *inprocess.Caller
	listener   *sockets.Listener // nil: no API

	backups atomic.Pointer[backupWriter] // nil until launchParts; a node reads it earlier

	complete chan struct{} // closed when every pool has its workers
	stop     *stopSignal
	detaches atomic.Bool        // Detach has begun the stop, and the workers can outlive the host
	force    context.CancelFunc // kills the workers at once
	done     chan struct{}
	err      error // set before done is closed
}

// Start is embed.Start, which has its description.
func Start(ctx context.Context, cfg Config) (*Host, error) {
	set, err := loadForStart(cfg)
	if err != nil {
		return nil, set.nameMissingPack(cfg, err)
	}
	health, err := set.openProbes(ctx, &cfg)
	if err != nil {
		return nil, set.nameMissingRight(cfg, err)
	}
	h, err := start(ctx, cfg, set, health)
	if err != nil {
		health.Close()
	}
	return h, set.nameMissingPack(cfg, set.nameMissingRight(cfg, err))
}

// start is the part of Start that may take long, and during which the host is live and not ready.
func start(ctx context.Context, cfg Config, set settings, health *probesServer) (*Host, error) {
	h, err := prepare(ctx, cfg, set)
	if err != nil {
		return nil, err
	}
	h.probes = health
	if err := h.awaitPredecessor(ctx); err != nil {
		return nil, errors.Join(err, h.shared.GiveBack(h.inherited.Shared), h.dirs.CloseLocks())
	}
	warnOfDebugger(ctx, h.cfg, &h.set, h.logger)
	if err := h.openParts(ctx); err != nil {
		return nil, errors.Join(err, h.abandon(ctx))
	}
	h.launchParts(ctx)
	h.attachProbes()
	err = h.ready(ctx)
	if ctx.Err() == nil && h.inherited == nil { // After an upgrade the workers may be older than the list of imports.
		err = errors.Join(h.watchers.refuseUnwatched(&h.set), err)
	}
	if err != nil {
		return nil, errors.Join(err, h.Close()) // Shutdown(ctx) would kill the workers if ctx has ended the start.
	}
	close(h.complete)
	h.leftJobs.await(ctx)
	return h, nil
}

// ready blocks until every pool has its workers, or the host has ended by itself.
func (h *Host) ready(ctx context.Context) error {
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ready := make(chan error, 1)
	waiting.Go(func() { ready <- awaitPools(ctx, &h.set, h.engine, h.stop.builds.observer, h.logger) })
	select {
	case err := <-ready:
		return err
	case <-h.done:
		return errors.New("the host has ended") // Close returns the reason
	}
}

// awaitPredecessor waits until the host that this process takes over from has handed
// over. It returns at once where there is none.
func (h *Host) awaitPredecessor(ctx context.Context) error {
	if h.inherited == nil {
		return nil
	}
	checks := upgradeChecks{inherited: h.inherited, set: &h.set, dirs: h.dirs, logger: h.logger, isForced: adaptercode.TakeForce(h.dirs.Data())}
	if err := checks.run(ctx, h.mayHandPortOn()); err != nil {
		return errors.Join(err, h.inherited.Listener.Close())
	}
	for _, p := range h.set.pools {
		h.inherited.Pools = append(h.inherited.Pools, digestOf(p))
	}
	if err := h.inherited.AwaitRelease(ctx); err != nil {
		return errors.Join(err, h.inherited.Listener.Close())
	}
	h.probes.Start()
	if h.cfg.OnTakeOver != nil {
		h.cfg.OnTakeOver()
	}
	var errs []error
	if old := h.inherited.Shared; old != h.shared { // The configuration has another shared socket, or none.
		errs = append(errs, old.Remove())
	}
	return errors.Join(append(errs, h.dirs.WritePID())...)
}

// prepare builds the environments, then locks the folders.
func prepare(ctx context.Context, cfg Config, set settings) (*Host, error) {
	set, err := buildForStart(ctx, cfg, set)
	if err != nil {
		return nil, err
	}
	if err := set.checkOpenFiles(maxOpenFiles()); err != nil {
		return nil, err
	}
	if path := set.loaded.ClusterSecretPath(); path != "" { // an upgrade fails here, while the former host still serves
		if _, err := joining.ReadSecret(path); err != nil {
			return nil, err
		}
	}
	policy := logging.NewPolicy()
	logger, err := cfg.logger(policy)
	if err != nil {
		return nil, err
	}
	if cfg.DataDir, err = set.dataDir(cfg); err != nil {
		return nil, err
	}
	in, err := upgrade.Inherit(cfg.Inherit, cfg.DataDir)
	if err != nil {
		return nil, err
	}
	d, err := openDirs(cfg.DataDir, in)
	if err != nil {
		return nil, err
	}
	h := &Host{
		inherited: in,
		cfg:       cfg, set: set, logger: logger, logPolicy: policy, dirs: d,
		record: Record{
			PID: os.Getpid(), Node: set.host.Node, Socket: d.Socket(), StartedAt: time.Now(),
			Version: cmp.Or(cfg.Version, version()), DataDir: d.Data(), OwnProcess: cfg.Successor != nil,
		},
		complete: make(chan struct{}), stop: &stopSignal{begun: make(chan struct{})}, done: make(chan struct{}),
	}
	if set.hasPage() { // The page's journal gets a copy of the log, before any part has the logger.
		h.activity.Journal.Redact = policy.RedactField
		h.logger = h.activity.Journal.Tee(logger)
	}
	h.stop.builds.observer = envbuilder.ObserverOf(ctx)
	identify(&h.record)
	if h.shared, err = openSharedSocket(set.loaded, cfg.Serve, in); err != nil {
		if in != nil {
			return nil, errors.Join(err, d.CloseLocks())
		}
		return nil, errors.Join(err, d.Close())
	}
	h.applied = newAppliedConfig(cfg, &h.set, h.logger, policy)
	h.audit = &auditLog{path: d.InData("audit.log"), logger: h.logger}
	h.stranded.applied, h.upgrader.host = h.applied, h
	h.applied.applyLogPolicy(set)
	h.applied.logWarnings(set.loaded.Warnings)
	return h, nil
}

// dataDir returns the data directory of the host's instance; empty: the host is private.
func (s *settings) dataDir(cfg Config) (string, error) {
	base, err := datadir.Absolute(cmp.Or(cfg.DataDir, s.loaded.DataDirectory()))
	if err != nil {
		return "", err
	}
	return discover.InstanceDir(base, cmp.Or(cfg.Instance, s.host.Instance))
}

// openDirs locks the host's folders, or takes over the locks that it has inherited.
func openDirs(data string, in *upgrade.Inheritance) (*datadir.Dirs, error) {
	if in != nil {
		return datadir.Inherit(data, in.Locks)
	}
	return datadir.Open(data)
}

// Wait is embed.Host.Wait, which has its description.
func (h *Host) Wait(ctx context.Context) error {
	select {
	case <-h.done:
		return h.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Shutdown is embed.Host.Shutdown, which has its description.
func (h *Host) Shutdown(ctx context.Context) error {
	h.stop.begin()
	select {
	case <-h.done:
	case <-ctx.Done():
		h.force()
		<-h.done
	}
	return h.err
}

// Close is embed.Host.Close, which has its description.
func (h *Host) Close() error { return h.Shutdown(context.Background()) }

// refuseEnded returns an error if the host has ended. While it's still stopping, the
// engine decides which requests it takes.
func (h *Host) refuseEnded() error {
	select {
	case <-h.done:
		e := errdefs.New(errdefs.Draining, "this host is closed")
		e.Hint = "embed.Start starts another one"
		return e
	default:
		return nil
	}
}

// Socket is embed.Host.Socket, which has its description.
func (h *Host) Socket() string {
	if h.listener == nil {
		return ""
	}
	if h.shared != nil {
		return h.shared.Path()
	}
	return h.record.Socket
}

// Record returns what the data directory's host.json says about this host.
func (h *Host) Record() Record { return h.record }

// Status returns the state of the host and its pools.
func (h *Host) Status() host.Status { return h.engine.Status() }

// Workers lists the workers of a pool; those of all pools if pool is empty.
func (h *Host) Workers(pool string) []poolstatus.Worker { return h.engine.Workers(pool) }

// Sessions is embed.Host.Sessions, which has its description.
func (h *Host) Sessions(ctx context.Context, pool string) ([]host.SessionStatus, error) {
	if err := h.refuseEnded(); err != nil {
		return nil, err
	}
	return h.engine.SessionStatuses(ctx, pool)
}

// SessionDetails returns one session, with what it's doing and what it keeps. It blocks for
// two seconds at most while another node that owns the session doesn't answer. Errors:
// session_not_found; session_expired; those of the registry.
func (h *Host) SessionDetails(ctx context.Context, id string) (host.SessionDetails, error) {
	if err := h.refuseEnded(); err != nil {
		return host.SessionDetails{}, err
	}
	return h.engine.SessionDetails(ctx, driver.SessionID(id))
}

// Invoke starts a call whose arguments are encoded already. The caller reads the call's
// messages and closes it.
func (h *Host) Invoke(ctx context.Context, req driver.Request) (*host.Call, error) {
	if err := h.refuseEnded(); err != nil {
		return nil, err
	}
	return h.engine.Open(access.With(ctx, access.Trusted()), req)
}
