package takeover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/fsm"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// movesWait bounds the wait for the moves of a dead node's sessions. A worker is
	// taken over only if all its sessions have moved here.
	movesWait = 300 * time.Millisecond
	// movesPoll is the time between two looks at them.
	movesPoll = 10 * time.Millisecond
)

// nodeRegistry knows this node and the other members of the cluster.
type nodeRegistry interface {
	ID() string
	Self() (self driver.Owner, holds bool)
	Members() []fsm.Member
}

// adoptionRegistry also knows the processes of the nodes, and their moved sessions.
type adoptionRegistry interface {
	nodeRegistry
	Unverified(on driver.MachineID) []driver.ProcessRecord
	Processes(ctx context.Context) ([]driver.ProcessRecord, error)
	Moved(from driver.Owner) []fsm.MovedSession
}

// workerAdopter takes over workers that a dead host's shim keeps.
type workerAdopter interface {
	Adopt(ctx context.Context, e plugin.DeadHost, keep func(driver.WorkerID) bool) ([]driver.Survivor, error)
}

var (
	// errOtherMachine says that a lost node ran on another machine: its workers can't be
	// reached.
	errOtherMachine = errors.New("it was on another machine")
	errStartedAgain = errors.New("it has been started again")
	// errNotKept says that no run folder waits for a host: the shim is gone, or the node's next
	// start has the folder.
	errNotKept = errors.New("nobody keeps its workers any more")
)

// Adopt takes over the workers of a lost node on this machine whose sessions have all
// moved to this one. It's host.Config.Adopt.
func (r *Reaper) Adopt(ctx context.Context, from driver.Owner) []driver.Survivor {
	log := r.Log.With("node", from.Node)
	left, err := r.keptFolder(from)
	switch {
	case errors.Is(err, errOtherMachine):
		log.Debug("no worker of a lost node is taken over", "why", err)
		return nil
	case err != nil:
		log.Info("no worker of a lost node is taken over", "why", err)
		if errors.Is(err, errStartedAgain) || errors.Is(err, errNotKept) {
			r.awaitTakeBack(ctx, from)
		}
		return nil
	}
	r.awaitMoves(ctx, from)
	ours := r.fullyMovedWorkers(from)
	if len(ours) == 0 {
		log.Info("no worker of a lost node is taken over", "why", "none has sessions that are all this node's")
		return nil
	}
	// If all sessions are here, a worker without sessions runs no call that mustn't go on.
	hasAll := !slices.ContainsFunc(r.Registry.Moved(from), func(s fsm.MovedSession) bool { return s.Owner.Node != r.Registry.ID() })
	all, err := r.Launcher.Adopt(ctx, left, func(w driver.WorkerID) bool { return hasAll || ours[w] })
	if err != nil {
		log.Warn("the workers of a dead node can't be taken over", "error", err)
		if errdefs.ReasonOf(err) == errdefs.Exists { // The dead node's next start was first.
			r.awaitTakeBack(ctx, from)
		}
		return nil
	}
	if len(all) == 0 {
		log.Info("no worker of a lost node is taken over", "why", "none could go on")
		return nil
	}
	log.Info("workers of a dead node on this machine go on here, with what they remember", "workers", len(all))
	return all
}

// keptFolder finds the run folder whose shim still keeps the workers of a lost owner.
// The error says why there is none.
func (r *Reaper) keptFolder(from driver.Owner) (plugin.DeadHost, error) {
	row, err := r.deadMember(from)
	if err != nil {
		return plugin.DeadHost{}, err
	}
	workers := r.workersOf(from)
	if estate, kept := keptBelow(r.Bases, row.Process.PID, workers); kept {
		return estate, nil
	}
	// Where a user has no runtime directory, each node has a base of its own, in its data directory.
	if estate, kept := keptBelow(datadir.BasesOf(workers), row.Process.PID, workers); kept {
		return estate, nil
	}
	return plugin.DeadHost{}, errNotKept
}

// workersOf returns the processes on this machine that are registered as an owner's workers.
func (r *Reaper) workersOf(owner driver.Owner) []proc.ID {
	var workers []proc.ID
	for _, p := range r.Registry.Unverified(r.Machine) {
		if p.Owner == owner {
			workers = append(workers, identityOf(p.Process))
		}
	}
	return workers
}

// keptBelow finds a run folder of the dead host pid whose shim keeps one of the workers.
// The run folder's lock alone doesn't prove whose it is: it has only a pid.
func keptBelow(bases []string, pid int, workers []proc.ID) (plugin.DeadHost, bool) {
	isWorker := func(o plugin.Orphan) bool { return slices.Contains(workers, proc.ID{PID: o.PID, Start: o.Start}) }
	for _, base := range bases {
		for _, dir := range datadir.FoldersOf(base, pid) {
			if estate, kept := datadir.KeptIn(dir); kept && slices.ContainsFunc(plugin.Kept(estate.Instance), isWorker) {
				return estate, true
			}
		}
	}
	return plugin.DeadHost{}, false
}

// deadMember finds the member that an owner was, if it ran on this machine and its
// process is gone.
func (r *Reaper) deadMember(from driver.Owner) (fsm.Member, error) {
	for _, m := range r.Registry.Members() {
		if m.ID != from.Node {
			continue
		}
		switch {
		case m.ID == r.Registry.ID():
			return m, errors.New("it was this node's last start")
		case !m.Machine.Same(r.Machine):
			return m, errOtherMachine
		case m.Incarnation != from.Incarnation:
			return m, errStartedAgain
		case m.Status != fsm.StatusDown && m.Status != fsm.StatusLeft:
			return m, fmt.Errorf("it is %s", m.Status)
		case !proc.Gone(identityOf(m.Process)):
			return m, fmt.Errorf("its process %d lives", m.Process.PID)
		}
		return m, nil
	}
	return fsm.Member{}, errors.New("the registry doesn't know it")
}

// awaitMoves returns once a lost owner owns no session, or after movesWait: a session
// may be tied to its node, or have no room elsewhere.
func (r *Reaper) awaitMoves(ctx context.Context, from driver.Owner) {
	ctx, cancel := context.WithTimeout(ctx, movesWait)
	defer cancel()
	pollWhile(ctx, movesPoll, func() bool { return r.ownsSessions(from) })
}

func (r *Reaper) ownsSessions(from driver.Owner) bool {
	for _, s := range r.Registry.Moved(from) {
		if s.Owner == from {
			return true
		}
	}
	return false
}

// fullyMovedWorkers returns the workers of a lost owner whose sessions all belong to this
// node.
func (r *Reaper) fullyMovedWorkers(from driver.Owner) map[driver.WorkerID]bool {
	self, _ := r.Registry.Self()
	all, lost := map[driver.WorkerID]bool{}, map[driver.WorkerID]bool{"": true} // "": the session had no worker
	for _, s := range r.Registry.Moved(from) {
		if s.Owner == self && self.Node != "" {
			all[s.Home] = true
			continue
		}
		lost[s.Home] = true
	}
	maps.DeleteFunc(all, func(w driver.WorkerID, _ bool) bool { return lost[w] })
	return all
}

// awaitTakeBack holds the sessions of a lost owner while its next start may take them back
// (takeback.go). It returns once no session that this node has got from that owner has a live last
// home, or when ctx ends.
func (r *Reaper) awaitTakeBack(ctx context.Context, from driver.Owner) {
	records, _ := r.Registry.Processes(ctx) // Without the records, no worker is known to live.
	processes := map[driver.WorkerID]proc.ID{}
	for _, p := range records {
		if p.Machine.Same(r.Machine) {
			processes[p.Worker] = identityOf(p.Process)
		}
	}
	pollWhile(ctx, movesPoll, func() bool { return r.hasSessionOnLiveWorker(from, processes) })
}

// hasSessionOnLiveWorker reports whether this node has got a session from a lost owner whose last
// home still lives. It removes the processes that are gone from processes.
func (r *Reaper) hasSessionOnLiveWorker(from driver.Owner, processes map[driver.WorkerID]proc.ID) bool {
	for _, s := range r.Registry.Moved(from) {
		if id, known := processes[s.Home]; known && s.Owner.Node == r.Registry.ID() {
			if !proc.Gone(id) {
				return true
			}
			delete(processes, s.Home)
		}
	}
	return false
}

// pollWhile asks at once and then at each interval, until the answer is false or ctx ends.
func pollWhile(ctx context.Context, interval time.Duration, again func() bool) {
	look := time.NewTicker(interval)
	defer look.Stop()
	for again() {
		select {
		case <-look.C:
		case <-ctx.Done():
			return
		}
	}
}

func identityOf(p driver.Process) proc.ID { return proc.ID{PID: p.PID, Start: p.StartTime} }
