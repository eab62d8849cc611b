package assembly

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/host/internal/engine/carry"
	"github.com/snakepit-go/snakepit/internal/access"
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
	handsOn   bool                  // the successor takes the port; set before upgrader.successor
	end       context.CancelFunc    // cancels the running requests
	forced    <-chan struct{}       // closed when the workers are to be killed at once
	startJobs func(context.Context) // queues the jobs of the last process
	engine    *host.Host            // set by attach
	hostTools []string              // that the engine had when it left

	mcpSessions atomic.Pointer[func() []byte]           // nil: the port isn't served yet
	eraseMCP    atomic.Pointer[func(sessions []string)] // nil: the port isn't served yet
}

// mayHandPortOn reports whether the host has an HTTP port, and can be upgraded.
func (h *Host) mayHandPortOn() bool {
	return h.set.host.HTTPListen != "" && h.cfg.Successor != nil && h.dirs.Data() != ""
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

// attach tells the new engine of what has come with the port.
func (u *httpUpgrade) attach(engine *host.Host) {
	u.engine = engine
	port := u.port
	if port == nil {
		return
	}
	if port.Calls != nil {
		u.startJobs = u.engine.Handover().Succeed(port.Engine.Jobs)
		port.Engine.Jobs = nil
	}
}

// awaitPort blocks until an inherited port is served, so that an upgrade passes on all that has come with it.
func (u *httpUpgrade) awaitPort(ctx context.Context) {
	if port := u.port; port != nil && port.Calls != nil {
		select {
		case <-port.Ready:
		case <-ctx.Done():
		}
	}
}

// preparePort gets the port ready for a successor that has asked for it. After an error, the successor has ended.
func (u *httpUpgrade) preparePort(ctx context.Context, next *upgrade.Successor) error {
	if u.port == nil || !next.TakesPort() {
		return nil
	}
	if err := u.port.Prepare(ctx); err != nil {
		next.End()
		return errdefs.Wrap(errdefs.StartFailed, err, "the upgrade is called off, because the HTTP port can't be passed to the new process")
	}
	u.handsOn = true
	return nil
}

// servePredecessors runs the calls that earlier processes carry, until this process stops accepting.
func (u *httpUpgrade) servePredecessors(ctx context.Context, started <-chan struct{}) {
	port := u.port
	if port == nil || port.Calls == nil {
		return
	}
	defer context.AfterFunc(ctx, port.StopAccepting)()
	u.awaitSuccession(ctx, started)
	u.startJobs(ctx)
	u.startJobs = nil // It holds their arguments.
	close(port.Ready)
	port.Carrier.Serve(ctx, port.Calls, func(ctx context.Context, r driver.Request) (carry.Leg, error) {
		if r.Tool == driver.Result { // The last process has admitted the id, which may be a stored job's.
			ctx = access.With(ctx, access.Trusted())
		}
		return u.engine.Open(ctx, r)
	})
}

// awaitSuccession blocks until this process has the workers and the host tools that the last process had.
func (u *httpUpgrade) awaitSuccession(ctx context.Context, started <-chan struct{}) {
	select {
	case <-u.engine.Seated():
	case <-ctx.Done():
	}
	select {
	case <-started:
	case <-time.After(reattachWait):
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(ctx, reofferWait)
	defer cancel()
	awaitFact(ctx, func() bool {
		offered := u.hostToolNames()
		return !slices.ContainsFunc(u.port.Engine.HostTools, func(name string) bool { return !slices.Contains(offered, name) })
	})
}

func (u *httpUpgrade) hostToolNames() (all []string) {
	for _, t := range u.engine.Tools("") {
		if t.Pool == "" {
			all = append(all, t.Name)
		}
	}
	return all
}
