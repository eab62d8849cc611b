package node

import (
	"context"
	"sync"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/takeover"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// ConfigureEngine lets an engine reach the other nodes, and adopt the workers of dead nodes on this
// machine.
func (n *Node) ConfigureEngine(cfg *host.Config) {
	n.cuts = newCuts(view{n}, n.cfg.Knobs.Timing, n.cfg.Logger)
	cfg.Peers = rpc.NewPeers(n.cuts.dial)
	cfg.Adopt = n.newReaper().Adopt
	cfg.Retires = func(w driver.WorkerID) bool { return n.survivors.Retires(w) }
}

// Bind gives the node its engine, which must not run yet. Bind ends the workers of the last start
// that aren't the home of any session of this node.
func (n *Node) Bind(ctx context.Context, engine *host.Host) error {
	n.engine = engine
	n.isBound.Store(true)
	n.leaseFeed.bind(engine.Peer())
	n.survivors = &takeover.Survivors{
		Registry: n.registry(), Launcher: n.cfg.Launcher, Engine: engine.Peer(), Machine: n.cfg.Machine, Quorum: n.Quorum, Log: n.cfg.Logger,
	}
	return n.survivors.EndHomeless(ctx)
}

// Run answers other nodes, passes the lease on, and cleans up after dead nodes on this machine,
// until ctx ends.
func (n *Node) Run(ctx context.Context) {
	var duties sync.WaitGroup
	defer duties.Wait()
	duties.Go(func() { n.reapDeadNodes(ctx) })
	duties.Go(func() { n.copyResults(ctx) })
	duties.Go(func() { n.publishZone(ctx) })
	duties.Go(func() { n.cuts.run(ctx) })
	n.serve(ctx)
}

// serve answers other nodes and passes the lease on, from the engine's start until
// ctx ends.
func (n *Node) serve(ctx context.Context) {
	select {
	case <-n.engine.Seated():
	case <-ctx.Done():
		return
	}
	n.peers.Bind(n.engine.Peer())
	if !n.Quorum() {
		select {
		case <-n.registry().Ready():
			n.cfg.Logger.Warn("there's a majority of the nodes: this one serves sessions again")
		case <-ctx.Done():
			return
		}
	}
	var takingBack sync.WaitGroup
	defer takingBack.Wait()
	takingBack.Go(func() { n.survivors.TakeBack(ctx) })
	n.survivors.EndDisowned(ctx)
	n.leaseFeed.run(ctx)
}

// reapDeadNodes runs the reaper until ctx ends, once the registry knows the members.
func (n *Node) reapDeadNodes(ctx context.Context) {
	select {
	case <-n.registry().Ready():
	case <-ctx.Done():
		return
	}
	n.newReaper().Run(ctx)
}

func (n *Node) newReaper() *takeover.Reaper {
	return &takeover.Reaper{
		Registry: n.registry(), Launcher: n.cfg.Launcher, Machine: n.cfg.Machine, Bases: n.cfg.RunBases, Log: n.cfg.Logger.Named("neighbours"),
	}
}

// KeepForwardedCalls lets the calls that this process has sent to other nodes go on after Stop.
func (n *Node) KeepForwardedCalls() {
	n.registry().KeepCallsOpen()
	n.link.KeepDialledOpen()
}
