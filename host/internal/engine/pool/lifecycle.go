package pool

import (
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// drainBound is how long the calls of a drained worker may go on, however late their
// deadlines are.
const drainBound = time.Hour

// evacuateBound is how long the last checkpoints of a worker's sessions may take.
const evacuateBound = 5 * time.Minute

// markReady takes a worker into service and gives its slots to calls that wait.
func (p *Pool) markReady(m *Member, worker driver.Worker) {
	d := worker.Description()
	switch {
	case m.retiring:
	case p.isClaimed(m): // A session may have changed what its own worker says, so that holds only until another is ready.
		p.tools.CompareAndSwap(nil, newToolset(d))
	default:
		p.tools.Store(newToolset(d))
	}
	p.mu.Lock()
	m.transition(poolstatus.WorkerReady)
	m.worker = worker
	m.startedWorker.Store(&worker)
	m.done = worker.Done()
	m.process = d.Process
	m.slots = min(max(d.Slots, 1), maxSlots)
	m.batchSlots = min(max(d.BatchSlots, 0), m.slots-1)
	m.uses = toolUses(d)
	m.hooks.Store(new(driver.HooksOf(d.Capabilities)))
	m.pool.awaitsOnOneSlot.Store(d.AwaitsOnOneSlot)
	m.syncPin()
	p.noteSandbox(m)
	p.serving[m.id] = m
	m.age.since = time.Now()
	m.setAge(p.Config().Recycle)
	if !m.retiring {
		p.ready++
		p.readySlots += m.slots
		p.everReady = true
	}
	if !m.retiring && m.claim == nil {
		p.startErr = nil
	}
	var out replies
	p.grantWaiting(m, &out)
	changed := p.renewChanged()
	p.mu.Unlock()
	close(changed)
	out.send()
	p.wakeReconciler()
	p.env.ToolsChanged()
	p.event.emit(poolstatus.EventWorkerReady, m.id, "", "")
	p.breaker.Started()
	p.log.Debug("worker ready", "worker", m.id, "pid", d.Process.PID, "slots", m.slots)
}

// supervise waits until the seat's worker dies, or drains and stops it when it's tainted
// or seatCtx ends.
func (p *Pool) supervise(hostCtx, seatCtx context.Context, s *seat, worker driver.Worker, rt *Runtime) error {
	m := s.member
	rt.records.Claim(m.id, p.name, worker.Description().Process)
	endHeartbeat := p.startHeartbeat(hostCtx, m, worker)
	defer endHeartbeat()
	select {
	case <-worker.Done():
		p.log.Warn("worker died", "worker", m.id, "error", worker.Err())
		p.noteFault(s, worker.Err())
		p.noteLoss(hostCtx, m)
		p.markLost(m, worker.Err())
	case <-m.mustStop:
		if err := p.drainAndStop(hostCtx, m, worker, time.Now(), drainBound); err != nil {
			return err
		}
	case <-seatCtx.Done():
		retired, grace := p.retirement(s)
		if !retired && hostCtx.Err() != nil && rt.Leaving() {
			if left := p.leaveRunning(m); left {
				return nil
			}
		}
		if err := p.retireWorker(hostCtx, m, worker, grace); err != nil {
			return err
		}
	}
	p.markDead(m)
	rt.records.Release(m.id)
	p.wakeReconciler()
	return nil
}

// retirement reports whether a seat was retired, and how long its worker's calls may go
// on.
func (p *Pool) retirement(s *seat) (retired bool, grace time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return s.retired, s.grace
}

// leaveRunning leaves a worker to the next host, and reports whether it did. Only a ready
// worker is left, because a worker that drains or is being killed would be a second worker for its
// seat. It must also be without calls, unless LeaveCalls was called, because a call that doesn't
// stop would keep a slot.
func (p *Pool) leaveRunning(m *Member) bool {
	worker := m.started()
	if worker == nil {
		return false
	}
	mayBeLeft := func() bool { return m.state == poolstatus.WorkerReady && (m.busy == 0 || p.leavesCalls.Load()) }
	if !p.withdrawIf(m, poolstatus.WorkerStopping, mayBeLeft) {
		return false
	}
	worker.Leave()
	return true
}

// drainAndStop drains a worker, then stops it.
func (p *Pool) drainAndStop(hostCtx context.Context, m *Member, worker driver.Worker, since time.Time, grace time.Duration) error {
	p.drain(hostCtx, m, worker, since, grace)
	return p.awaitStop(hostCtx, m, worker)
}

// drain takes a worker out of service and lets its calls end. After grace, counted from since,
// it's killed with the calls that are left. When hostCtx ends nothing is waited for, because the
// host has waited for its calls by then.
func (p *Pool) drain(hostCtx context.Context, m *Member, worker driver.Worker, since time.Time, grace time.Duration) {
	quiet := p.drainPinned(m)
	bound := time.NewTimer(grace - time.Since(since))
	defer bound.Stop()
	select {
	case <-quiet:
		p.evacuate(hostCtx, m)
	case <-worker.Done():
	case <-hostCtx.Done():
	case <-bound.C:
		p.evacuate(hostCtx, m)
		cause := errdefs.New(errdefs.WorkerCrashed, "worker %s was to be replaced, and its calls went on for %s", m.id, grace)
		p.killOnce(m, worker, cause)
	}
}

// evacuate has the host save the memory of a drained worker's sessions. A host that ends has done so already.
func (p *Pool) evacuate(hostCtx context.Context, m *Member) {
	if hostCtx.Err() == nil {
		ctx, cancel := context.WithTimeout(hostCtx, evacuateBound)
		defer cancel()
		p.env.Evacuate(ctx, m)
	}
}

// drainPinned begins to drain a worker that still serves the calls that wait for it alone.
// The channel is closed when its last call has ended.
func (p *Pool) drainPinned(m *Member) <-chan struct{} {
	p.mu.Lock()
	m.servesPinned = true
	p.mu.Unlock()
	quiet, _ := p.startDraining(m)
	return quiet
}

// awaitStop returns when a worker has ended. If it can't be stopped, such as a process
// that hangs in the kernel, only the end of the host is held up.
func (p *Pool) awaitStop(hostCtx context.Context, m *Member, worker driver.Worker) error {
	err := p.stop(hostCtx, m, worker)
	if err == nil || hostCtx.Err() != nil {
		return err
	}
	p.log.Error("worker could not be stopped", "worker", m.id, "error", err)
	select {
	case <-worker.Done():
		return nil
	case <-hostCtx.Done():
		return p.stop(hostCtx, m, worker)
	}
}

// stop asks a worker to end, and returns once it has, or with an error after StopTimeout
// and KillWait.
func (p *Pool) stop(ctx context.Context, m *Member, worker driver.Worker) error {
	p.withdraw(m, poolstatus.WorkerStopping)
	if p.Config().Settings.PerSession {
		p.stops <- struct{}{}
		defer func() { <-p.stops }()
	}
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), p.Config().Settings.StopTimeout+KillWait)
	defer cancel()
	if err := worker.Stop(bounded); err != nil {
		return fmt.Errorf("stop worker %s: %w", m.id, err)
	}
	<-worker.Done()
	return nil
}

// killGranted kills the worker of a grant.
func (p *Pool) killGranted(g *Grant, cause error) {
	p.killOnce(g.member, g.worker, cause)
}

// killOnce kills a worker and reports whether it did. Once a worker is being stopped it
// does nothing.
func (p *Pool) killOnce(m *Member, worker driver.Worker, cause error) bool {
	if !p.withdraw(m, poolstatus.WorkerStopping) {
		return false
	}
	p.log.Warn("worker killed", "worker", m.id, "error", cause)
	p.event.emit(poolstatus.EventWorkerKilled, m.id, errdefs.ReasonOf(cause), cause.Error())
	p.countKill(m, cause)
	worker.Kill(cause)
	return true
}

// noteFault records how a seat's worker ended.
func (p *Pool) noteFault(s *seat, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.fault = err
}

// markDead notes that a worker's process is gone.
func (p *Pool) markDead(m *Member) {
	p.withdraw(m, poolstatus.WorkerDead)
	p.mu.Lock()
	m.worker, m.successor = nil, nil
	m.startedWorker.Store(nil)
	p.mu.Unlock()
}

// withdraw takes a worker out of service, and reports whether it did. Calls that wait for
// this worker alone are refused at once, unless it drains and still serves them.
func (p *Pool) withdraw(m *Member, to poolstatus.WorkerState) bool {
	return p.withdrawIf(m, to, func() bool { return true })
}

// withdrawIf is withdraw under a condition, which is evaluated under the pool's mutex.
func (p *Pool) withdrawIf(m *Member, to poolstatus.WorkerState, still func() bool) bool {
	var out replies
	done := p.withdrawLocked(m, to, still, &out)
	out.send()
	return done
}

func (p *Pool) withdrawLocked(m *Member, to poolstatus.WorkerState, still func() bool, out *replies) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	served := m.state == poolstatus.WorkerReady
	if !still() {
		return false
	}
	if moved := m.transition(to); !moved {
		return false
	}
	if served && !m.retiring {
		p.ready--
		p.readySlots -= m.slots
		p.unlist(m)
	}
	if to == poolstatus.WorkerDead {
		delete(p.serving, m.id)
	}
	if to == poolstatus.WorkerDraining && m.unresponsive == 0 {
		p.flushParked(m, out)
	} else {
		p.revokeParked(m, out)
	}
	if to != poolstatus.WorkerDraining || !m.servesPinned {
		p.rejectPinned(m, out)
	}
	p.forgetKeys(m, out)
	return true
}

// Member finds a worker that can be the home of a session, now or once it's ready; nil: there
// is none of that id.
func (p *Pool) Member(id driver.WorkerID) *Member {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.members {
		if m.id == id && m.servesSessions() && !m.retiring {
			return m
		}
	}
	return nil
}

// Alive reports whether m serves the sessions whose home it is, now or once it's ready.
func (p *Pool) Alive(m *Member) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return m != nil && m.servesSessions()
}
