package pool

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// heartbeatOff is how often a pool without a heartbeat checks its configuration.
	heartbeatOff = 10 * time.Second
	// minProbeTimeout is how long the answer of a busy worker may take in any case.
	minProbeTimeout = time.Second
)

// heartbeat probes one worker. A worker hangs if it has nothing to do and leaves MaxMissed
// probes unanswered. A probe that was missed while a call ran, came or went means nothing,
// unless BusyTimeout is set, because a tool may hold the interpreter's lock. Such a worker is
// ended by its call's deadline and CancelGrace.
//
// A stopped or frozen process owes no answer (driver.ErrPaused).
type heartbeat struct {
	pool   *Pool
	member *Member
	worker driver.Worker
	missed int       // probes in a row, while the worker had nothing to do
	silent time.Time // when the first probe since the last answer was sent; zero: it has answered
}

// startHeartbeat begins to probe a worker. end returns once the last probe is over.
func (p *Pool) startHeartbeat(ctx context.Context, m *Member, worker driver.Worker) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	h := &heartbeat{pool: p, member: m, worker: worker}
	var beats sync.WaitGroup
	beats.Go(func() { h.run(ctx) })
	return func() {
		cancel()
		beats.Wait()
	}
}

// run probes the worker until ctx ends or the worker is out of service. The first probe
// comes at a random time within an interval, so that the workers of a pool aren't probed
// together.
func (h *heartbeat) run(ctx context.Context) {
	every := h.pool.Config().Heartbeat.Interval
	wait := rand.N(max(every, 1)) //nolint:gosec // spreads load, protects nothing
	for Sleep(ctx, wait) {
		if every >= 0 {
			if goOn := h.beat(ctx); !goOn {
				return
			}
		}
		every = h.pool.Config().Heartbeat.Interval
		wait = every
		if every < 0 {
			wait = heartbeatOff
			h.answered()
		}
	}
}

// beat sends one probe, and reports whether to go on.
func (h *heartbeat) beat(ctx context.Context) bool {
	before := h.pool.load(h.member)
	if !before.ready {
		return false
	}
	sent := time.Now()
	probe, cancel := context.WithTimeout(ctx, h.probeTimeout(sent, before.busy > 0))
	defer cancel()
	_, err := h.worker.Probe(probe)
	if ctx.Err() != nil {
		return false
	}
	if err == nil || errors.Is(err, driver.ErrPaused) {
		h.answered()
		return true
	}
	if h.silent.IsZero() {
		h.silent = sent
	}
	idle, cause := h.checkSilence(before, err)
	if cause == nil {
		return true
	}
	killed := h.pool.endHung(h, idle, cause)
	return !killed
}

// probeTimeout is how long to wait for an answer. For a busy worker it ends when
// BusyTimeout is reached, but leaves at least minProbeTimeout to a worker that is just
// able to answer again.
func (h *heartbeat) probeTimeout(now time.Time, busy bool) time.Duration {
	conf := h.pool.Config().Heartbeat
	if !busy || conf.BusyTimeout == 0 {
		return conf.Timeout
	}
	left := conf.BusyTimeout
	if !h.silent.IsZero() {
		left -= now.Sub(h.silent)
	}
	return min(conf.Timeout, max(left, minProbeTimeout))
}

// checkSilence decides what an unanswered probe means. A cause says that the worker hangs.
// idle says that the worker had nothing to do during the probe.
func (h *heartbeat) checkSilence(before load, err error) (idle bool, cause *errdefs.Error) {
	conf := h.pool.Config().Heartbeat
	after := h.pool.load(h.member)
	idle = before.busy == 0 && after == before
	if !idle {
		h.missed = 0
		if after.busy > 0 && conf.BusyTimeout > 0 && time.Since(h.silent) >= conf.BusyTimeout {
			cause = errdefs.New(errdefs.WorkerHung, "the worker gave no sign of life for %s while it ran a call", conf.BusyTimeout)
		}
		return idle, cause
	}
	h.missed++
	h.pool.log.Warn("worker didn't answer", "worker", h.member.id, "missed", h.missed, "error", err)
	if h.missed >= conf.MaxMissed {
		cause = errdefs.New(errdefs.WorkerHung, "the worker had nothing to do and left %d probes unanswered, each for %s", h.missed, conf.Timeout)
	}
	return idle, cause
}

func (h *heartbeat) answered() {
	h.missed = 0
	h.silent = time.Time{}
}

// load is what a worker does at one moment.
type load struct {
	ready bool
	busy  int
	calls uint64 // started on it so far
}

func (p *Pool) load(m *Member) load {
	p.mu.Lock()
	defer p.mu.Unlock()
	return load{ready: m.state == poolstatus.WorkerReady, busy: m.busy, calls: m.runs.Started()}
}

// endHung kills a worker that hangs, and reports whether it did. If the worker has become
// busy or idle since, the next probe decides.
func (p *Pool) endHung(h *heartbeat, idle bool, cause *errdefs.Error) bool {
	m := h.member
	cause = cause.At(errdefs.Where{Node: p.env.Node, Pool: p.name, Worker: string(m.id)})
	if !p.withdrawIf(m, poolstatus.WorkerDraining, func() bool { return idle == (m.busy == 0) }) {
		return false
	}
	p.event.emit(poolstatus.EventWorkerHung, m.id, cause.Reason, cause.Message)
	p.killOnce(m, h.worker, cause)
	return true
}
