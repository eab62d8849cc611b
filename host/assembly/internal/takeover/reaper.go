package takeover

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/plugin"
)

const (
	// reapInterval is the time between two looks at the other nodes on this machine.
	reapInterval = time.Second
	// releaseWait bounds a write to the registry that a process is gone.
	releaseWait = 5 * time.Second
)

// Reaper cleans up after other nodes on this host's machine when they die. It takes
// over workers that can go on. It ends processes that carry a dead node's tokens and
// that no shim keeps. It tells the registry which processes are gone. It leaves
// everything alone that belongs to a live host or shim, or to another machine. All
// nodes of a machine may do this at once.
type Reaper struct {
	Registry reaperRegistry
	Launcher workerAdopter
	Machine  driver.MachineID // the machine of this node
	Bases    []string         // the parents of run folders
	Log      hclog.Logger
}

// reaperRegistry also records that processes are gone.
type reaperRegistry interface {
	adoptionRegistry
	ReleaseProcess(ctx context.Context, worker driver.WorkerID) error
}

// Run cleans up each reapInterval until ctx ends. Call it once the registry knows the members.
func (r *Reaper) Run(ctx context.Context) {
	every := time.NewTicker(reapInterval)
	defer every.Stop()
	for {
		select {
		case <-every.C:
			r.reap(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// reap cleans up once. The next call repeats what failed.
func (r *Reaper) reap(ctx context.Context) {
	dead := map[string]bool{}
	for _, m := range r.Registry.Members() {
		if r.isDead(m) {
			dead[m.ID] = true
			r.sweep(m)
		}
	}
	gone := map[string]int{}
	for _, p := range r.Registry.Unverified(r.Machine) {
		if p.Owner.Node == r.Registry.ID() || !r.isGone(p, dead) {
			continue
		}
		if err := r.release(ctx, p.Worker); err != nil {
			r.Log.Debug("the registry isn't told yet that a dead node's process is gone", "worker", p.Worker, "error", err)
			break // the other writes would fail too
		}
		gone[p.Owner.Node]++
	}
	for node, count := range gone {
		r.Log.Info("processes of a node on this machine are gone, and not unverified any more", "node", node, "processes", count)
	}
}

// isDead reports whether another node was on this machine and its process is gone. A
// node that is about to restart, or runs elsewhere by now, isn't dead.
func (r *Reaper) isDead(m fsm.Member) bool {
	return m.ID != r.Registry.ID() && (m.Status == fsm.StatusDown || m.Status == fsm.StatusLeft) &&
		m.Machine.Same(r.Machine) && proc.Gone(identityOf(m.Process))
}

// sweep ends the processes of a dead node that no shim keeps, and removes its run
// folder. The next start of any host on this machine would do the same.
func (r *Reaper) sweep(m fsm.Member) {
	for _, base := range r.Bases {
		r.logOrphans(m.ID, datadir.SweepHost(base, m.Process.PID))
	}
}

// isGone reports whether a process has ended. It ends a process whose host is dead and
// that no shim keeps.
func (r *Reaper) isGone(p driver.ProcessRecord, dead map[string]bool) bool {
	id := identityOf(p.Process)
	if proc.Gone(id) {
		return true
	}
	if !dead[p.Owner.Node] {
		return false // its host ends it, or the next start of that host
	}
	r.logOrphans(p.Owner.Node, plugin.SweepClaimed(id)) // leaves it alone if a shim keeps it
	return proc.Gone(id)
}

func (r *Reaper) logOrphans(node string, orphans []plugin.Orphan) {
	for _, o := range orphans {
		if o.Alive {
			r.Log.Debug("a process that a dead node left behind can't be ended yet", "node", node, "pid", o.PID)
			continue
		}
		r.Log.Warn("a process that a dead node left behind was ended", "node", node, "pid", o.PID, "command", o.Command)
	}
}

func (r *Reaper) release(ctx context.Context, worker driver.WorkerID) error {
	ctx, cancel := context.WithTimeout(ctx, releaseWait)
	defer cancel()
	return r.Registry.ReleaseProcess(ctx, worker)
}
