package pool

import (
	"context"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// Kept are the calls that a reattached worker has from earlier hosts.
type Kept struct {
	ID      driver.WorkerID
	Worker  driver.Worker
	Calls   []driver.KeptCall
	Grants  []*Grant  // of each call that runs; nil for the others
	Since   time.Time // no call that began later is missing
	Adopted bool      // the worker was another node's

	// SandboxErr takes the place of the results of the calls that have ended, which no host has checked; nil: nothing does.
	SandboxErr error
}

// takeKept gives the running calls of a reattached worker their slots, before the worker is ready
// and other calls get them.
func (p *Pool) takeKept(ctx context.Context, m *Member, worker driver.Worker) {
	if !worker.Keeps() || p.env.Resume == nil {
		return
	}
	k := Kept{ID: m.id, Worker: worker, Adopted: m.adopted && !m.retiring && m.surplusStay == 0}
	slots := worker.Description().Slots
	k.Calls, k.Since = worker.TakeKept()
	if e := m.lostPathError(ctx); e != nil {
		k.SandboxErr = e
	}
	k.Grants = make([]*Grant, len(k.Calls))
	p.mu.Lock()
	m.worker = worker
	m.slots = min(max(slots, 1), maxSlots)
	for i, c := range k.Calls {
		if c.Running {
			k.Grants[i] = p.grant(m, NewTicket(p, c.ID, driver.Request{Tool: c.Tool, Session: c.Session}, nil))
		}
	}
	p.mu.Unlock()
	p.env.Resume(k)
}

// MayOutliveHost notes that the grant's call can be left to the next host.
func (g *Grant) MayOutliveHost() { g.outlives.Store(true) }

// OutlivesHost reports whether that was noted, and still holds.
func (g *Grant) OutlivesHost() bool { return g.outlives.Load() }

// CanLeaveCalls reports whether every call on a worker can be left to the next host. A call that has
// called a host tool can't be left, because it may be calling one again at that moment. Parked calls go to
// their workers first, and can be left once they are there.
func (p *Pool) CanLeaveCalls() bool {
	p.flushAllParked()
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, m := range p.serving {
		if m.busy > 0 && (m.state != poolstatus.WorkerReady || m.adopted) {
			return false
		}
		for l := m.running.Head; l != nil; l = l.Next() {
			if g := l.Value; !g.outlives.Load() || g.cancelledAt.Load() != nil {
				return false
			}
		}
	}
	return true
}

// LeaveCalls is Close for a host that leaves its workers with their calls.
func (p *Pool) LeaveCalls() {
	p.leavesCalls.Store(true)
	p.Close()
}
