package pool

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// AdmitCall lets a call through or fails with circuit_open. A probe other than zero says
// that the call is to show whether the workers are well again: it must end in CheckOutcome
// or GiveBackProbe.
func (p *Pool) AdmitCall() (probe uint64, err error) {
	if p.breaker.Quiet() { // saves reading the clock
		return 0, nil
	}
	return p.breaker.Admit(time.Now())
}

// RefusesCall fails with circuit_open when the breaker has opened after AdmitCall. A probe
// is never refused.
func (p *Pool) RefusesCall(probe uint64) error {
	if p.breaker.Quiet() {
		return nil
	}
	return p.breaker.Refuses(time.Now(), probe)
}

// GiveBackProbe makes room for another probe, when the given probe says nothing about the workers.
func (p *Pool) GiveBackProbe(probe uint64) { p.breaker.GiveBack(probe) }

// CheckOutcome looks at how the grant's run ended, before its slot is given to another
// call. The breaker learns whether the worker answered, and an exception may taint the
// worker. probe is what AdmitCall has returned.
func (g *Grant) CheckOutcome(run driver.Run, probe uint64) {
	p := g.member.pool
	err := run.End()
	if g.use != nil {
		g.use.hasFailed = err != nil
	}
	if err == nil && probe == 0 && g.member.served.Load() && p.breaker.Quiet() {
		return
	}
	if err == nil {
		g.member.served.Store(true)
		p.breaker.Succeeded(probe)
		return
	}
	g.revoked = errors.Is(err, driver.ErrRevoked)
	if g.ticket.isStored && errdefs.ReasonOf(err) == errdefs.WorkerCrashed { // The seat may notice after the slot is free.
		g.member.blameJob()
	}
	if answered(err) {
		p.breaker.Succeeded(probe)
	} else {
		p.breaker.GiveBack(probe)
	}
	var e *errdefs.Error
	if errors.As(err, &e) {
		p.CheckException(g.member, e)
	}
}

// answered reports whether a run ended by an answer of its worker, and not because of the
// worker's or the caller's end.
func answered(err error) bool {
	switch errdefs.ReasonOf(err) { //nolint:exhaustive // what else a worker may say
	case errdefs.WorkerCrashed, errdefs.WorkerHung, errdefs.Draining, errdefs.Cancelled, errdefs.Deadline, errdefs.Fenced:
		return false
	}
	return !errors.Is(err, driver.ErrRevoked)
}

// CheckException taints the worker of a call that ended with one of Barrier.ErrorTypes, or with a broken device.
// The calls that run on it may end, then it's stopped and replaced.
func (p *Pool) CheckException(m *Member, e *errdefs.Error) {
	t, ok := p.Config().Barrier.matches(e.Exception)
	if !ok {
		return
	}
	if did := p.taint(m); !did {
		return // it's being stopped already
	}
	p.log.Warn("worker tainted", "worker", m.id, "matched", t, "error", e)
	p.event.emit(poolstatus.EventWorkerTainted, m.id, e.Reason, t+" matched "+e.Exception.Type+": "+e.Exception.Message)
}

// NoteCrash takes the worker of a call that failed with err out of service if it has
// crashed. Its seat notices later, and the next attempt mustn't meet the dead worker.
func (g *Grant) NoteCrash(err error) {
	if g == nil || errdefs.ReasonOf(err) != errdefs.WorkerCrashed || !IsDone(g.worker.Done()) {
		return
	}
	if why := g.worker.Err(); why != nil {
		g.member.pool.markLost(g.member, why)
		g.member.pool.countCrash(g.member, why)
	}
}

// Discard kills a worker on which a call couldn't be started because of cause. Its lane
// may be gone while its process lives.
func (g *Grant) Discard(ctx context.Context, cause error) {
	g.member.pool.countCrash(g.member, cause)
	g.member.pool.killGranted(g, cause)
}

// AttributeKill gives the error of a call whose worker was killed for another call:
// worker_crashed that begins with "evicted", instead of worker_hung. Any other error stays
// as it is.
func (g *Grant) AttributeKill(err error) error {
	if g == nil || errdefs.ReasonOf(err) != errdefs.WorkerHung {
		return err
	}
	by := g.member.evictor.Load()
	if by == nil || g.member.pool.isUnresponsive(g) {
		return err
	}
	e := errdefs.New(errdefs.WorkerCrashed, "evicted: tool %s on the same worker didn't stop, and the worker was killed %s later", by.tool, by.grace)
	e.Hint = "it was no fault of this call: try again if it's safe"
	var was *errdefs.Error
	if errors.As(err, &was) {
		e.MayHaveRun, e.Exit, e.Where = was.MayHaveRun, was.Exit, was.Where
	}
	return e
}
