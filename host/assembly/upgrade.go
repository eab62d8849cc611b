package assembly

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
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
// conflict while another upgrade runs; start_failed when the new process gives up;
// version_mismatch when its program is too old for the registry. After an error this host goes
// on as before.
func (h *Host) Upgrade(ctx context.Context) (pid int, err error) {
	if err := h.refuseEnded(); err != nil {
		return 0, err
	}
	switch {
	case h.heirless.Load():
		return 0, errdefs.New(errdefs.Draining, "this host was told to stop")
	case h.cfg.Successor == nil || h.listener == nil || h.dirs.Data() == "":
		return 0, errdefs.New(errdefs.InvalidConfig, "only a host that `snakepit serve` runs with a data directory can be upgraded in place")
	case h.upgrading.Swap(true):
		return 0, errdefs.New(errdefs.Conflict, "an upgrade is under way already")
	}
	h.awaitPort(ctx)
	next, err := h.startSuccessor(ctx)
	if err != nil {
		h.jobs.HoldPools(nil)
		h.upgrading.Store(false)
		return 0, err
	}
	h.engine.Handover().FinishCallsOf(h.outdatedPools(next))
	h.pauseNode(ctx, h.upgradeTime())
	h.logger.Info("another process takes over", "pid", next.PID())
	h.engine.Handover().Leave()
	h.successor.Store(next)
	if h.heirless.Load() { // StopHeir was called before the successor was stored.
		h.StopHeir()
		return 0, errdefs.New(errdefs.Draining, "this host was told to stop: no process takes over")
	}
	h.beginShutdown()
	return next.PID(), nil
}

// outdatedPools returns the pools that the successor lacks, or starts in another way. After a cleaner has removed
// the shim's socket, the successor can take over no pool's workers.
func (h *Host) outdatedPools(next *upgrade.Successor) (pools []string) {
	for _, p := range h.applied.Load().pools {
		if next.Lacks(digestOf(p)) || h.dirs.Restorations() > 0 {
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
func (h *Host) startSuccessor(ctx context.Context) (*upgrade.Successor, error) {
	h.starting.Lock()
	defer h.starting.Unlock()
	ctx, release := h.untilShutdown(ctx)
	defer release()
	next, err := upgrade.Start(ctx, upgrade.Handover{Listener: h.listener, Shared: h.shared, Probes: h.probes.Listener(), Locks: h.dirs.Locks()}, h.cfg.Successor)
	if err != nil && h.stopping() {
		return nil, errdefs.New(errdefs.Draining, "this host was told to stop: no process takes over")
	}
	if err != nil {
		return nil, err
	}
	if err := next.CheckRules(h.registry.Overview().Level); err != nil {
		next.End()
		return nil, err
	}
	if err := h.awaitJobsOf(ctx, h.outdatedPools(next)); err != nil {
		next.End()
		return nil, err
	}
	return next, h.preparePort(ctx, next)
}

// awaitStartingSuccessor returns when no startSuccessor runs. The host has begun to stop, so a new
// process that isn't prepared yet has ended by then, and holds no lock of the data directory.
func (h *Host) awaitStartingSuccessor() {
	h.starting.Lock()
	defer h.starting.Unlock()
}

// Heir returns the pid of the process that takes over from this host, or has taken
// over; zero: there is none.
func (h *Host) Heir() int {
	if next := h.successor.Load(); next != nil && !next.Dropped() {
		return next.PID()
	}
	return 0
}

// StopHeir ends the process that takes over from this host, or has taken over, so that no host is
// left. It's for a program that's told to stop during an upgrade, and doesn't wait for more than
// the death of a process that it kills. If that process has no workers yet, this host keeps them,
// and they end with it at [Host.Shutdown]; otherwise that process stops them, as at SIGTERM.
// An upgrade that is still starting its process fails with draining, and so do later ones.
//
// A process that only finishes HTTP requests after an upgrade cancels those, and leaves the host running.
func (h *Host) StopHeir() {
	h.heirless.Store(true)
	if h.isSuperseded() {
		h.http.end()
		return
	}
	if next := h.successor.Load(); next != nil && next.End() {
		h.engine.Handover().Stay()
	}
}

// handsOver decides whether the workers are left to a successor. From then on this host can't keep
// them any more.
func (h *Host) handsOver() bool {
	next := h.successor.Load()
	return next != nil && next.Claim()
}

// releaseSuccessor tells the successor, if there is one, that everything belongs to it.
func (h *Host) releaseSuccessor() error {
	if h.Heir() == 0 {
		return nil
	}
	if h.cfg.OnHandOver != nil {
		h.cfg.OnHandOver(h.Heir())
	}
	passed := upgrade.Engine{Jobs: h.engine.Handover().PassedJobs(), HostTools: h.http.hostTools}
	if sessions := h.http.mcpSessions.Load(); sessions != nil {
		passed.MCP = (*sessions)()
	}
	port := h.http.port.Parcel(passed)
	return h.successor.Load().Release(port, h.engine.Handover().Departed(), h.engine.Handover().KeptResults().Export)
}

// upgradeTime is the time within which the successor has taken over.
func (h *Host) upgradeTime() time.Duration {
	wait := h.set.host.UpgradeWait
	if h.http.handsOn { // An HTTP call that begins meanwhile gets upgrade_wait too.
		wait *= 2
	}
	return wait + h.longestCancelGrace() + successorGrace
}

// pauseNode tells the other nodes that this node restarts within a time, so that they leave its
// sessions to its next start.
func (h *Host) pauseNode(ctx context.Context, within time.Duration) {
	if h.node == nil {
		return
	}
	if err := h.node.Pause(ctx, within); err != nil {
		h.logger.Warn("other nodes may take over this node's sessions meanwhile", "error", err)
	}
}
