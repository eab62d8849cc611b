package assembly

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// successorGrace is the least time that workers wait for the successor.
const successorGrace = 30 * time.Second

// Upgrade starts a new process with Config.Successor. It takes over this host's data
// directory, listener, workers and sessions. Upgrade blocks until the new process has
// checked its configuration, built its environments and tried a worker of each changed pool,
// and until those pools' running stored jobs have ended. It returns the new pid; ctx bounds that, and this host serves meanwhile. From then on this
// host accepts no calls, and new calls wait for the new process. This host ends by
// itself after its running calls, or after upgrade_wait. Its HTTP port serves without a gap, and
// this host ends only when its own HTTP connections have.
//
// Errors: invalid_config for a host without a data directory, an API or a Successor;
// conflict while another upgrade runs, and if a save hook fails on a worker that the upgrade would end;
// start_failed when the new process gives up;
// version_mismatch when its program is too old for the registry. After an error this host goes
// on as before.
func (h *Host) Upgrade(ctx context.Context) (pid int, err error) {
	if err := h.refuseEnded(); err != nil {
		return 0, err
	}
	return h.upgrader.begin(ctx)
}

// Heir returns the pid of the process that takes over from this host, or has taken
// over; zero: there is none.
func (h *Host) Heir() int { return h.upgrader.heir() }

// StopHeir ends the process that takes over from this host, or has taken over, so that no host is
// left. It's for a program that's told to stop during an upgrade, and doesn't wait for more than
// the death of a process that it kills. If that process has no workers yet, this host keeps them,
// and they end with it at [Host.Shutdown]; otherwise that process stops them, as at SIGTERM.
// An upgrade that is still starting its process fails with draining, and so do later ones.
//
// A process that only finishes HTTP requests after an upgrade cancels those, and leaves the host running.
func (h *Host) StopHeir() { h.upgrader.stopHeir() }

// upgrader hands a host over to the next process. It has the whole host, since nearly every part takes a step.
type upgrader struct {
	host      *Host
	upgrading atomic.Bool                       // Upgrade is starting a successor, or has started one
	successor atomic.Pointer[upgrade.Successor] // nil: no process takes over
	starting  sync.Mutex                        // held while Upgrade waits for the new process
	heirless  atomic.Bool                       // no process may take over any more
}

// begin starts a successor, and then the stop of this host.
func (u *upgrader) begin(ctx context.Context) (pid int, err error) {
	h := u.host
	switch {
	case u.heirless.Load():
		return 0, errdefs.New(errdefs.Draining, "this host was told to stop")
	case h.cfg.Successor == nil || h.listener == nil || h.dirs.Data() == "":
		return 0, errdefs.New(errdefs.InvalidConfig, "only a host that `snakepit serve` runs with a data directory can be upgraded in place")
	case u.upgrading.Swap(true):
		return 0, errdefs.New(errdefs.Conflict, "an upgrade is under way already")
	}
	h.http.awaitPort(ctx)
	next, err := u.startSuccessor(ctx)
	if err != nil {
		h.jobs.HoldPools(nil)
		u.upgrading.Store(false)
		return 0, err
	}
	h.engine.Handover().FinishCallsOf(u.outdatedPools(next))
	pauseNode(ctx, h.node, h.logger, u.upgradeTime())
	h.logger.Info("another process takes over", "pid", next.PID())
	h.engine.Handover().Leave()
	u.successor.Store(next)
	if u.heirless.Load() { // StopHeir was called before the successor was stored.
		u.stopHeir()
		return 0, errdefs.New(errdefs.Draining, "this host was told to stop: no process takes over")
	}
	h.stop.begin()
	return next.PID(), nil
}

// outdatedPools returns the pools that the successor lacks, or starts in another way. After a cleaner has removed
// the shim's socket, the successor can take over no pool's workers.
func (u *upgrader) outdatedPools(next *upgrade.Successor) (pools []string) {
	for _, p := range u.host.applied.Load().pools {
		if next.Lacks(digestOf(p)) || u.host.dirs.Restorations() > 0 {
			pools = append(pools, p.Name)
		}
	}
	return pools
}

// digestOf is a word of upgrade.Inheritance.Pools.
func digestOf(p pool.Config) string {
	sum := sha256.Sum256([]byte(p.Name + " " + adaptercode.Digest(driver.Spec{Command: p.Command, Settings: p.Settings})))
	return hex.EncodeToString(sum[:6])
}

// startSuccessor starts the new process and waits until it's prepared. If this host begins to stop
// meanwhile, the new process is ended.
func (u *upgrader) startSuccessor(ctx context.Context) (*upgrade.Successor, error) {
	h := u.host
	u.starting.Lock()
	defer u.starting.Unlock()
	ctx, release := h.stop.untilShutdown(ctx)
	defer release()
	isForced := adaptercode.IsForced(h.dirs.Data()) // The new process removes the request.
	next, err := upgrade.Start(ctx, upgrade.Handover{Listener: h.listener, Shared: h.shared, Probes: h.probes.Listener(), Locks: h.dirs.Locks()}, h.cfg.Successor)
	if err != nil && h.stop.hasBegun() {
		return nil, errdefs.New(errdefs.Draining, "this host was told to stop: no process takes over")
	}
	if err != nil {
		return nil, err
	}
	if err := next.CheckRules(h.registry.Overview().Level); err != nil {
		next.End()
		return nil, err
	}
	if err := u.awaitJobsOf(ctx, u.outdatedPools(next)); err != nil {
		next.End()
		return nil, err
	}
	if !isForced {
		if err := h.engine.Handover().CheckSaves(ctx, u.outdatedPools(next)); err != nil {
			next.End()
			return nil, err
		}
	}
	return next, h.http.preparePort(ctx, next)
}

// awaitStartingSuccessor returns when no startSuccessor runs. The host has begun to stop, so a new
// process that isn't prepared yet has ended by then, and holds no lock of the data directory.
func (u *upgrader) awaitStartingSuccessor() {
	u.starting.Lock()
	defer u.starting.Unlock()
}

// heir is zero unless a process takes over.
func (u *upgrader) heir() int {
	if next := u.successor.Load(); next != nil && !next.Dropped() {
		return next.PID()
	}
	return 0
}

// stopHeir ends the successor, and refuses later upgrades.
func (u *upgrader) stopHeir() {
	u.heirless.Store(true)
	if u.isSuperseded() {
		u.host.http.end()
		return
	}
	if next := u.successor.Load(); next != nil && next.End() {
		u.host.engine.Handover().Stay()
	}
}

// handsOver decides whether the workers are left to a successor. From then on this host can't keep
// them any more.
func (u *upgrader) handsOver() bool {
	next := u.successor.Load()
	return next != nil && next.Claim()
}

// releaseSuccessor tells the successor, if there is one, that everything belongs to it.
func (u *upgrader) releaseSuccessor() error {
	h := u.host
	if u.heir() == 0 {
		return nil
	}
	if h.cfg.OnHandOver != nil {
		h.cfg.OnHandOver(u.heir())
	}
	passed := upgrade.Engine{Jobs: h.engine.Handover().PassedJobs(), HostTools: h.http.hostTools}
	if sessions := h.http.mcpSessions.Load(); sessions != nil {
		passed.MCP = (*sessions)()
	}
	port := h.http.port.Parcel(passed)
	return u.successor.Load().Release(port, h.engine.Handover().Departed(), h.engine.Handover().KeptResults().Export)
}

// upgradeTime is the time within which the successor has taken over.
func (u *upgrader) upgradeTime() time.Duration {
	wait := u.host.set.host.UpgradeWait
	if u.host.http.handsOn { // An HTTP call that begins meanwhile gets upgrade_wait too.
		wait *= 2
	}
	return wait + u.host.applied.longestCancelGrace() + successorGrace
}
