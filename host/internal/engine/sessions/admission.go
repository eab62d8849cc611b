package sessions

import (
	"slices"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// startOnWorker records that the call is about to be handed to the worker of g, under the session's current epoch. From
// here on, if another node becomes the session's owner, this node kills that worker to stop the call. atHome reports
// whether the worker is the session's home.
//
// startOnWorker checks ownership, epoch and home, and adds g to Entry.running, all under the session's mutex. disown takes
// that mutex too. So either startOnWorker refuses the call, or disown finds the call and its worker is killed. No call of
// a disowned session starts or continues.
func (t *Turn) startOnWorker(g *pool.Grant) (atHome bool, err error) {
	s := t.entry
	s.mu.Lock()
	defer s.mu.Unlock()
	t.leaseOver = t.table.leaseOver(s.record) // read before Owns checks the lease, so that no lease end is missed
	if err = s.checkCall(); err == nil {
		err = t.table.Owns(s.record)
	}
	if err != nil {
		return false, err
	}
	atHome = s.home == g.Member()
	switch {
	case t.affinity.Strict() != "":
		err = s.checkAtHome(atHome)
	case t.affinity == driver.AffinityHome && !atHome && !g.IsAway():
		err = ErrHomeChanged
	}
	if err != nil {
		return false, err
	}
	s.isSavedForStop = false
	t.grant = g
	t.epoch = s.record.Epoch
	t.homeUnused = s.hasNothingToLose()
	t.dueHook = ""
	if atHome {
		t.readDueHook()
	}
	beginsMemory := s.hasNothingToLose() && atHome && t.affinity.Strict() == "" && s.pool.Config().SessionWorkers.AllSleep
	t.memoryDue = (s.UsesMemory() || beginsMemory) && (s.memoryAt != g.Member() || (atHome && s.homeIs == homeAwaitsLoad))
	t.local = s.record.Local()
	g.BindSession(t.epoch, t.local)
	s.running = append(s.running, g)
	return atHome, nil
}

// checkAtHome checks a call that must run on the session's home. It fails if the session has no home, if the granted
// worker isn't the home, or if the home isn't pinned: an unpinned worker would keep running after the node's lease ends.
// If an ended lease has prevented the pin, HomeIsPinned retries it.
func (s *Entry) checkAtHome(atHome bool) error {
	switch {
	case s.home == nil:
		return driver.SessionWorkerUnavailable(s.id)
	case !atHome:
		return ErrHomeChanged
	case !s.pool.HomeIsPinned(s.home):
		return leaseEnded()
	}
	return nil
}

// removeRunning deletes g from running. The session's mutex is held.
func (s *Entry) removeRunning(g *pool.Grant) {
	if i := slices.Index(s.running, g); i >= 0 {
		last := len(s.running) - 1
		s.running[i], s.running[last] = s.running[last], nil
		s.running = s.running[:last]
	}
}

// Busy reports whether a call or hook of the session is on a worker.
func (s *Entry) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.running) > 0
}

// LeaveWorker undoes startOnWorker for a call that couldn't be started on its worker.
func (t *Turn) LeaveWorker() {
	if t == nil || t.grant == nil {
		return
	}
	t.entry.mu.Lock()
	defer t.entry.mu.Unlock()
	t.entry.removeRunning(t.grant)
	t.grant = nil
}

// leaseEnded is the error of a call whose home can't be pinned because the lease has ended.
func leaseEnded() error {
	e := errdefs.New(errdefs.Fenced, "the host's lease has ended: it may not run what is bound to a session")
	e.Hint = "call again: another host takes the session over, or this one gets its lease back"
	return e
}

// AddHook adds a hook's grant to the session's running grants, so that the hook's worker is killed if the session gets
// another owner. It fails if the session has ended or moved. On a nil Entry it does nothing.
func (s *Entry) AddHook(g *pool.Grant) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.checkPhase(); err != nil {
		return err
	}
	s.running = append(s.running, g)
	return nil
}

// RemoveHook removes the grant of a hook that has ended, or couldn't be started.
func (s *Entry) RemoveHook(g *pool.Grant) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.removeRunning(g)
}
