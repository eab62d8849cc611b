package assembly

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// reattachWait is how long connections wait in an inherited port's queue for the last workers.
	reattachWait = 5 * time.Second
	// reofferWait is how long they then wait for clients to offer their host tools again.
	reofferWait = 2 * time.Second
)

// httpUpgrade is what a host with an HTTP listener needs for upgrades. host/internal/engine/carry/DESIGN.md has the steps.
type httpUpgrade struct {
	port      *upgrade.Port         // nil: the host has no such listener, or can't be upgraded
	handsOn   bool                  // the successor takes the port; set before Host.successor
	end       context.CancelFunc    // cancels the running requests
	forced    <-chan struct{}       // closed when the workers are to be killed at once
	startJobs func(context.Context) // queues the jobs of the last process
	hostTools []string              // that the engine had when it left

	mcpSessions atomic.Pointer[func() []byte] // nil: the port isn't served yet
}

// mayHandPortOn reports whether the host has an HTTP port, and can be upgraded.
func (h *Host) mayHandPortOn() bool {
	return h.set.host.HTTPListen != "" && h.cfg.Successor != nil && h.dirs.Data() != ""
}

// askForPort fails for an address that can't be bound, while the last process can still go on.
func (h *Host) askForPort(ctx context.Context) error {
	h.inherited.WantsPort = h.mayHandPortOn() && datadir.OffersPort(h.dirs.Data())
	if !h.inherited.WantsPort {
		return nil
	}
	if err := upgrade.CheckPortAddress(ctx, h.set.loaded.HTTPAddress(), datadir.HTTPPort(h.dirs.Data())); err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "http_listen")
	}
	return nil
}

func (h *Host) openPort() (err error) {
	if !h.mayHandPortOn() {
		return nil
	}
	var parcel upgrade.Parcel
	if h.inherited != nil {
		parcel, h.inherited.Port = h.inherited.Port, upgrade.Parcel{}
	}
	h.http.port, err = upgrade.NewPort(h.dirs.Run(), parcel)
	return err
}

// attachPort tells the new engine of what has come with the port.
func (h *Host) attachPort() {
	port := h.http.port
	if port == nil {
		return
	}
	if port.Calls != nil {
		h.http.startJobs = h.engine.Handover().Succeed(port.Engine.Jobs)
		port.Engine.Jobs = nil
	}
}

// awaitPort blocks until an inherited port is served, so that an upgrade passes on all that has come with it.
func (h *Host) awaitPort(ctx context.Context) {
	if port := h.http.port; port != nil && port.Calls != nil {
		select {
		case <-port.Ready:
		case <-ctx.Done():
		}
	}
}

// preparePort gets the port ready for a successor that has asked for it. After an error, the successor has ended.
func (h *Host) preparePort(ctx context.Context, next *upgrade.Successor) error {
	if h.http.port == nil || !next.TakesPort() {
		return nil
	}
	if err := h.http.port.Prepare(ctx); err != nil {
		next.End()
		return errdefs.Wrap(errdefs.StartFailed, err, "the upgrade is called off, because the HTTP port can't be passed to the new process")
	}
	h.http.handsOn = true
	return nil
}

// servePredecessors runs the calls that earlier processes carry, until this process stops accepting.
func (h *Host) servePredecessors(ctx context.Context) {
	port := h.http.port
	if port == nil || port.Calls == nil {
		return
	}
	defer context.AfterFunc(ctx, port.StopAccepting)()
	h.awaitSuccession(ctx)
	h.http.startJobs(ctx)
	h.http.startJobs = nil // It holds their arguments.
	close(port.Ready)
	port.Carrier.Serve(ctx, port.Calls, func(ctx context.Context, r driver.Request) (carry.Leg, error) { return h.engine.Open(ctx, r) })
}

// awaitSuccession blocks until this process has the workers and the host tools that the last process had.
func (h *Host) awaitSuccession(ctx context.Context) {
	select {
	case <-h.engine.Seated():
	case <-ctx.Done():
	}
	select {
	case <-h.complete:
	case <-time.After(reattachWait):
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(ctx, reofferWait)
	defer cancel()
	awaitFact(ctx, func() bool {
		offered := h.hostToolNames()
		return !slices.ContainsFunc(h.http.port.Engine.HostTools, func(name string) bool { return !slices.Contains(offered, name) })
	})
}

func (h *Host) hostToolNames() (all []string) {
	for _, t := range h.engine.Tools("") {
		if t.Pool == "" {
			all = append(all, t.Name)
		}
	}
	return all
}

// settleHTTP is rpc.Config.Settle.
func (h *Host) settleHTTP(ctx context.Context, clientsAllow func(calls int64) bool) (left bool) {
	if h.Heir() == 0 || h.http.port == nil {
		return false
	}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		defer cancel()
		awaitFact(ctx, func() bool { return h.Heir() == 0 || pool.IsDone(h.http.forced) })
	})
	if !h.http.handsOn {
		h.http.port.Carrier.Finish(ctx, h.set.host.UpgradeWait)
		return false
	}
	began := time.Now()
	canLeave := func() bool {
		calls, can := h.engine.Handover().CanLeaveCalls()
		return can && clientsAllow(calls)
	}
	if !h.http.port.Carrier.Settle(ctx, carry.Departure{Wait: h.set.host.UpgradeWait, CanLeave: canLeave}) {
		return false
	}
	if time.Since(began) >= h.set.host.UpgradeWait && !canLeave() {
		h.logger.Warn("the upgrade waits no longer: any call that can't go on under the next process is cut short", "upgrade_wait", h.set.host.UpgradeWait)
	}
	h.handsOver()                       // From here on a stop is the successor's job, which lets the running calls finish.
	h.engine.Handover().LeaveCallsNow() //nolint:contextcheck // the save hooks have a time of their own
	h.http.port.StopAccepting()
	h.http.hostTools = h.hostToolNames()
	return true
}
