package shim

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// freezeTime is how long the shim repeats SIGSTOP. Until a process has stopped, another thread
// of it may fork.
const freezeTime = 100 * time.Millisecond

// freeze stops workers with all that descends from them, and kills them after StopAfter.
// Without cgroups, one reading of the process table serves all of them.
func (s *shim) freeze(workers []*child) {
	var byHand []*child
	for _, c := range workers {
		if s.settings.StopAfter <= 0 {
			c.kill()
			continue
		}
		c.frozen = true
		c.byCgroup = false
		if c.cgroup != nil {
			err := c.cgroup.freeze()
			c.byCgroup = err == nil
		}
		if !c.byCgroup {
			c.stoppedHere = map[proc.ID]bool{}
			byHand = append(byHand, c)
		}
		c.armStopAfter(s.settings.StopAfter)
	}
	s.stopTrees(byHand)
	for _, c := range workers {
		if c.frozen {
			s.sendState(frozenState{c}, &event{Event: eventFrozen, Worker: c.id})
		}
	}
}

// armStopAfter kills the worker when it was frozen for too long.
func (c *child) armStopAfter(after time.Duration) {
	var t *time.Timer
	t = time.AfterFunc(after, func() {
		c.shim.tasks <- func() {
			if c.stopAfter == t { // else it was thawed, and maybe frozen again
				c.kill()
			}
		}
	})
	c.stopAfter = t
}

// stopTrees sends SIGSTOP to the workers, then to their descendants, until all have stopped
// and a reading of the process table finds no new descendants.
func (s *shim) stopTrees(workers []*child) {
	for _, c := range workers {
		if leader, err := proc.Read(c.pid); err == nil {
			c.stop(leader)
		}
	}
	deadline := time.Now().Add(freezeTime)
	moving := len(workers) > 0
	for moving && time.Now().Before(deadline) {
		t, err := s.readTable()
		if err != nil {
			_ = logError(err)
			return
		}
		moving = false
		for _, c := range workers {
			if c.stopBelow(t) {
				moving = true
			}
		}
	}
}

// stopBelow stops the running processes of a worker's tree, and reports whether there were
// any.
func (c *child) stopBelow(t *processTable) bool {
	moving := false
	for _, p := range t.below(c) {
		if c.stop(p) {
			moving = true
		}
	}
	leader, err := proc.Read(c.pid)
	if err != nil {
		return moving
	}
	if c.stop(leader) {
		moving = true
	}
	return moving
}

// stop sends SIGSTOP to one process, and reports whether it may still run. A process that was
// stopped before isn't noted in stoppedHere, so thaw doesn't wake it.
func (c *child) stop(p proc.Stat) bool {
	if p.Dead() || p.Stopped() {
		return false
	}
	known := c.stoppedHere[p.ID]
	if !proc.Signal(p.ID, unix.SIGSTOP) {
		return false
	}
	c.stoppedHere[p.ID] = true
	return !known || p.State != 'D' // a process in state D can't fork, and stops before it leaves the kernel
}

// thaw lets the worker and its descendants go on, and tells the host. A process that another
// signal had stopped before stays stopped.
func (c *child) thaw() {
	if c.byCgroup {
		if err := c.cgroup.thaw(); err != nil {
			_ = logError(fmt.Errorf("thaw %s: %w", c.id, err))
			c.kill()
			return
		}
	}
	for id := range c.stoppedHere {
		proc.Signal(id, unix.SIGCONT)
	}
	c.clearFrozen()
	c.shim.sendState(frozenState{c}, &event{Event: eventThawed, Worker: c.id})
}

// clearFrozen forgets that the worker was frozen.
func (c *child) clearFrozen() {
	c.frozen = false
	c.byCgroup = false
	c.stoppedHere = nil
	if c.stopAfter != nil {
		c.stopAfter.Stop()
		c.stopAfter = nil
	}
}

// The keys under which a [link] replaces a worker's older state.
type (
	frozenState  struct{ *child }
	stoppedState struct{ *child }
)

// setStopped notes that a signal from outside has stopped the worker or woken it, and tells
// the host.
func (c *child) setStopped(stopped bool) {
	if c.stopped == stopped {
		return
	}
	c.stopped = stopped
	name := eventContinued
	if stopped {
		name = eventStopped
	}
	c.shim.sendState(stoppedState{c}, &event{Event: name, Worker: c.id})
}

// stateChanged handles a SIGCHLD for a stop or a continue. While the shim has stopped the
// worker by SIGSTOP, a stop is the shim's own, and a continue from outside is undone.
func (c *child) stateChanged(stopped bool) {
	byHand := c.frozen && !c.byCgroup
	switch {
	case !byHand:
		c.setStopped(stopped)
	case !stopped:
		c.setStopped(false)
		c.stoppedHere[c.process()] = true
		_ = unix.Kill(c.pid, unix.SIGSTOP) // our unreaped child
	}
}
