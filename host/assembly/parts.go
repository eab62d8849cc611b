package assembly

import (
	"context"
	"errors"
	"path/filepath"
	"runtime"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/node"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/registry"
	"github.com/snakepit-go/snakepit/plugin"
)

// lockWait bounds the wait for the ledger's lock. A killed host's lock can outlast the
// host: a child that is between fork and exec holds every file that the host had open.
const lockWait = 2 * time.Second

// openParts opens the files, the registry and the listeners, and finds what the last host
// left. No worker is launched before launchParts.
func (h *Host) openParts(ctx context.Context) (err error) {
	h.openTelemetry(ctx)
	h.openCallLog()
	if err := h.openHTTP(ctx); err != nil {
		return err
	}
	if h.ledger, err = ledger.Open(h.dirs.Ledger(), ledger.Options{NoSync: h.dirs.Data() == "", LockTimeout: lockWait}); err != nil {
		return err
	}
	if torn := h.ledger.SetAside(); torn != "" {
		h.logger.Warn("the ledger of processes was damaged and is set aside; a new one is made from the running processes", "damaged", torn)
	}
	h.launcher = &restoringLauncher{Launcher: plugin.NewLauncher(h.launcherConfig()), dirs: h.dirs, logger: h.logger}
	if h.set.host.ClusterListen != "" { // without a lease, surviving workers must not continue calls of sessions
		if err := h.launcher.SetLease(node.LeaseEnded); err != nil {
			return err
		}
	}
	if err := h.launcher.Recover(ctx); err != nil {
		return err
	}
	if err := h.openRegistry(ctx); err != nil {
		return err
	}
	if err := h.openHTTPAuthority(); err != nil {
		return err
	}
	keepMemoryOfLostLog(h.registry, h.dirs, h.logger)
	h.openMemory()
	h.openTokens()
	h.makeReloader()
	if err := h.openDeploys(ctx); err != nil {
		return err
	}
	if h.engine, err = h.newEngine(); err != nil {
		return err
	}
	h.bindEngine()
	h.openResults()
	h.eraser = h.newEraser()
	if h.inherited != nil {
		h.engine.Handover().TakeDeparted(h.inherited.TakeSessions())
	}
	h.http.attach(h.engine)
	h.leftJobs = &leftJobs{path: filepath.Join(h.dirs.Run(), jobsFile), engine: h.engine, logger: h.logger, queued: make(chan struct{})}
	h.leftJobs.open()
	h.lastCalls = &lastCalls{path: h.dirs.InData(lastCallsFile), engine: h.engine, logger: h.logger}
	if h.node == nil {
		h.lastCalls.registry = h.registry
	}
	h.lastCalls.take(ctx)
	h.caller = &inprocess.Caller{Engine: h.engine, Refuse: h.refuseEnded}
	if h.node != nil {
		if err := h.node.Bind(ctx, h.engine); err != nil {
			return err
		}
	}
	if err := h.watchers.open(&h.set); err != nil {
		return err
	}
	return h.listen()
}

// openRegistry opens the registry of sessions. A private host keeps its registry in
// memory.
func (h *Host) openRegistry(ctx context.Context) (err error) {
	if h.set.host.ClusterListen != "" {
		return h.openNode(ctx)
	}
	if h.dirs.Data() == "" {
		h.memory.local = registry.NewLocal(h.set.host.MaxSessions)
		return nil
	}
	if err := datadir.CheckRegistry(h.dirs.Data()); err != nil {
		return err
	}
	h.registry, err = cluster.Open(ctx, cluster.Config{
		Dir: h.dirs.Registry(), Node: h.set.host.Node, MaxSessions: h.set.host.MaxSessions, Logger: h.logger,
		OnOverrides: h.applied.onOverrides,
	})
	if err == nil {
		h.markRegistry()
	}
	return err
}

// markRegistry only logs an error, since a host must start on a full disk. The next start tries again.
func (h *Host) markRegistry() {
	if err := datadir.MarkRegistry(h.dirs.Data()); err != nil {
		h.logger.Warn("the next start may not notice a missing registry", "error", err)
	}
}

// makeReloader makes the parts that change pools. It precedes the engine, whose pools depend on deploys and overrides.
func (h *Host) makeReloader() {
	h.overrides = &overrideStore{registry: h.registry, applied: h.applied, hasQuorum: h.Quorum}
	h.unloadable = &unloadableRetry{
		registry: h.registry, launcher: h.launcher, applied: h.applied, stop: h.stop, logger: h.logger, newWorkers: make(chan struct{}, 1),
	}
	h.reloader = &reloader{
		cfg: h.cfg, applied: h.applied, overrides: h.overrides, launcher: h.launcher, telemetry: h.telemetry,
		unloadable: h.unloadable, stop: h.stop, logger: h.logger,
	}
}

// bindEngine gives the new engine to the parts that were made before it, and makes those that only use it.
func (h *Host) bindEngine() {
	h.activity.Bind(h.engine, h.callLog)
	h.watchers = &watchers{
		cfg: h.cfg, runDir: h.dirs.Run(), engine: h.engine, stop: h.stop, logger: h.logger, reload: h.Reload, added: make(chan watched),
	}
	h.reloader.engine, h.reloader.jobs, h.reloader.watchers = h.engine, h.jobs, h.watchers
	h.health = &healthChecks{
		engine: h.engine, node: h.node, registry: h.registry, memory: h.memory.store, deploys: h.deploys, applied: h.applied,
		refuseEnded: h.refuseEnded,
	}
}

// registryDone is closed when the registry can't go on; nil for a registry in memory.
func (h *Host) registryDone() <-chan struct{} {
	if h.registry == nil {
		return nil
	}
	return h.registry.Done()
}

// lostPort gets the error that has ended the cluster's port; nil for a host by itself.
func (h *Host) lostPort() <-chan error {
	if h.node == nil {
		return nil
	}
	return h.node.LostPort()
}

// abandon closes what a failed start has opened. Workers that it found stay for the
// next start. If the start was an upgrade and was cancelled, the workers end: an operator who stops
// the new process wants the host to stop.
func (h *Host) abandon(ctx context.Context) error {
	var errs []error
	if h.watchers != nil {
		errs = append(errs, h.watchers.run(ended(ctx)))
	}
	errs = append(errs, h.web.Close())
	h.http.port.Close()
	if h.launcher != nil {
		if h.inherited == nil || ctx.Err() == nil {
			errs = append(errs, h.launcher.Leave(h.set.host.OrphanGrace))
		}
		errs = append(errs, h.launcher.Run(ended(ctx)))
	}
	return errors.Join(append(errs, h.closeFiles())...)
}

// closeFiles closes the registry, the node's port, the ledger and the folders.
func (h *Host) closeFiles() error {
	var errs []error
	if h.registry != nil {
		errs = append(errs, h.registry.Close())
	}
	if h.node != nil {
		h.node.Stop()
	}
	if h.ledger != nil {
		errs = append(errs, h.ledger.Close())
	}
	if h.Heir() != 0 {
		return errors.Join(append(errs, h.dirs.CloseLocks())...)
	}
	return errors.Join(append(errs, h.shared.Remove(), h.dirs.Close())...)
}

// ended returns a context that is done.
func ended(ctx context.Context) context.Context {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	cancel()
	return ctx
}

func (h *Host) launcherConfig() plugin.Config {
	k := h.set.host
	grace := k.OrphanGrace
	if h.dirs.Data() == "" {
		grace = 0 // no later host can reattach them
	}
	return plugin.Config{
		Dir: h.dirs.Run(), LogDir: h.dirs.Logs(), Host: k.Node, Instance: h.dirs.Instance(), Ledger: h.ledger,
		OrphanGrace: grace, StopAfter: k.StopAfter, ProbeTimeout: k.ProbeTimeout,
		Isolated: k.Isolation == "pidns", NoCgroups: k.Cgroups == "off", Secret: k.JoinToken, Logger: h.logger, Output: h.cfg.Output,
		Observer: h.telemetry, Debugger: h.cfg.Debugger, CrashDir: h.dirs.InData(crashes.Folder),
		ResumeCalls: h.set.resumeWait(h.record.DataDir) > 0, ResultTTL: k.ResultTTL, LossFile: h.dirs.InData("last-loss"),
		StoreSocket: filepath.Join(h.dirs.Run(), memorySocket), Closed: new(append(h.dirs.RunBases(), ownPaths(h.set.loaded, h.dirs.Data())...)),
	}
}

// resumeWait is how long calls wait for the next host; zero: they end with this one.
func (s *settings) resumeWait(dataDir string) time.Duration {
	if dataDir == "" || !s.host.ResumeCalls || runtime.GOOS != "linux" {
		return 0
	}
	return s.host.OrphanGrace
}
