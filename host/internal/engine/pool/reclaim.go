package pool

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// cancelProbes is how many probes a worker answers, one after the other, before a
	// cancelled tool that still runs counts as stuck. The thread that answers competes with
	// the tools' threads for the interpreter's lock. CPython hands the lock out in no fair
	// order. Beside 24 threads that compute, one in a hundred waits 16 times as long as the mean.
	// A worker that has little to do answers all probes within milliseconds.
	cancelProbes = 30
	// answerPerCall is how much longer an answer may take for each other running call.
	// CPython lets a thread run for 5 ms while others wait, and an answer takes two turns or
	// three.
	answerPerCall = 100 * time.Millisecond
	// doneLag is how much later than its result a run may be done. The call's context ends
	// with the result.
	doneLag = 20 * time.Millisecond
)

// Reclaim kills the worker of a cancelled run that goes on, so that a tool stuck in C doesn't
// hold its slot for ever. The run has CancelGrace at least, and longer on a worker whose other
// calls keep it from running. Reclaim returns when the run is done or the worker has been
// killed. locate completes the error that the worker ends with.
func (g *Grant) Reclaim(ctx context.Context, run driver.Running, tool string, locate func(error) *errdefs.Error) {
	if !g.awaitSlot(run) {
		return
	}
	since := time.Now()
	g.cancelledAt.Store(&since)
	if !g.isStuck(ctx, run) {
		return
	}
	cause := errdefs.New(errdefs.WorkerHung, "tool %s went on for %s after its cancel", tool, time.Since(since).Round(time.Millisecond))
	g.member.pool.evict(g, tool, locate(cause))
}

// EndAtOnce kills the worker of a cancelled run whose tool asks for that, since it must not
// be interrupted half-way. Its other calls have NeighbourGrace. A run that has just given its
// result is no reason to kill.
func (g *Grant) EndAtOnce(ctx context.Context, run driver.Running, tool string, locate func(error) *errdefs.Error) {
	if !g.awaitSlot(run) || endsWithin(run, doneLag) {
		return
	}
	if g.mayShareBatch() && !g.isStuck(ctx, run) {
		return // the call has left its batch, which goes on for the others
	}
	cause := errdefs.New(errdefs.WorkerHung, "tool %s was cancelled, and can only be killed", tool)
	g.member.pool.evict(g, tool, locate(cause))
}

// awaitSlot waits until a prefetched call has a slot, and reports whether it ever had one.
// The grace of a cancel doesn't begin before the call has a slot.
func (g *Grant) awaitSlot(run driver.Running) bool {
	given := g.slotGiven()
	if given == nil {
		return true
	}
	select {
	case <-given:
		return true
	case <-run.Done():
		return false
	}
}

// isStuck returns when a cancelled run has ended, or has had the time and the turns to end
// and still goes on. The time begins anew while the worker's process is stopped, since it
// can't react; the shim or the heartbeat ends such a worker. It also begins anew while C code
// holds the interpreter for a batch that another caller waits for.
func (g *Grant) isStuck(ctx context.Context, run driver.Running) bool {
	grace := g.member.pool.Config().CancelGrace
	for {
		end := time.Now().Add(grace)
		if endsWithin(run, grace/2) {
			return false
		}
		excused := g.awaitTurns(ctx, run, grace/2)
		if endsWithin(run, time.Until(end)) {
			return false
		}
		if !excused {
			return true
		}
	}
}

// awaitTurns returns when the run has ended, when its worker has answered cancelProbes
// probes, or when it has given no sign of life for patience and answerPerCall, which means that
// C code holds the interpreter. It reports whether the worker has an excuse, as isStuck lists them.
func (g *Grant) awaitTurns(ctx context.Context, run driver.Running, patience time.Duration) (excused bool) {
	worker := g.member.started()
	if worker == nil {
		return false
	}
	for range cancelProbes {
		shared := g.mayShareBatch() // before the probe, during which the batch may end
		p := g.member.pool.probe(ctx, g.member, worker, patience)
		select {
		case <-run.Done():
			return false
		case <-p.done:
		}
		if errors.Is(p.err, driver.ErrPaused) {
			return true
		}
		if p.err != nil && g.member.runs.Time() == p.ran {
			return shared
		}
	}
	return false
}

// endsWithin waits for a run for at most d, and reports whether it has ended.
func endsWithin(run driver.Running, d time.Duration) bool {
	if IsDone(run.Done()) {
		return true
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-run.Done():
		return true
	case <-timer.C:
		return false
	}
}

// sharedProbe is a probe for which all cancelled calls of a worker wait. With a probe for each
// call, a busy worker would have more to answer than it can.
type sharedProbe struct {
	ran  time.Duration // how long the worker's ended calls had run when the probe began; that time grows when a call ends
	done chan struct{}
	err  error // valid after done
}

// probe joins the worker's probe, or begins one. patience is how long an answer may take
// when the worker runs no other call.
func (p *Pool) probe(ctx context.Context, m *Member, prober driver.Supervised, patience time.Duration) *sharedProbe {
	s, calls := p.joinProbe(m)
	if calls == 0 {
		return s
	}
	patience += time.Duration(calls-1) * answerPerCall
	p.env.Go(func() {
		defer close(s.done)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
		defer cancel()
		_, s.err = prober.Probe(ctx)
	})
	return s
}

// joinProbe gives the worker's probe. If it's a new one, which the caller must begin, calls
// is how many calls run on the worker, and at least one.
func (p *Pool) joinProbe(m *Member) (s *sharedProbe, calls int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.probe != nil && !IsDone(m.probe.done) {
		return m.probe, 0
	}
	m.probe = &sharedProbe{ran: m.runs.Time(), done: make(chan struct{})}
	return m.probe, max(min(m.busy, m.slots), 1)
}
