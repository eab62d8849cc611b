package pool

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// oneKill is the time within which SIGKILLs are taken to have one cause, such as the shim's end, a kernel
	// short of memory or an operator. They count as one failure, however many workers they end.
	oneKill = 250 * time.Millisecond
	// probeRetry is the longest RetryAfter of calls that are refused while probes run.
	probeRetry = time.Second
)

// breaker is the circuit breaker of one pool. It counts crashes, hangs and failed starts, which mostly aren't the outcome
// of a call. A tool's error isn't a failure, since its worker has answered. Libraries such as gobreaker count the outcome of
// each call under a mutex; here a call reads one atomic flag while nothing is wrong.
//
// It's safe for concurrent use, and has no goroutine, timer or clock of its own.
type breaker struct {
	pool   string
	config func() Breaker // its result may change at any time
	tell   func(poolstatus.BreakerState, string)

	quiet atomic.Bool // closed, with no failure since the last success
	shut  atomic.Bool // not closed

	mu       sync.Mutex // guards all below
	state    poolstatus.BreakerState
	failures int
	newest   error     // the newest failure; not nil unless it's closed and quiet
	starts   int       // failures that were starts
	lastKill time.Time // time of the newest SIGKILL that counted as a failure
	retryAt  time.Time // until then Open admits no call, and HalfOpen no new round of probes
	round    uint64    // grows when probes are let through anew; a probe's number
	probes   int       // of this round, under way or passed
	passed   int       // probes that ended well
}

// newBreaker makes a closed breaker for the pool of that name. The breaker calls tell at each change of state, with
// a reason. tell must not block.
func newBreaker(pool string, config func() Breaker, tell func(s poolstatus.BreakerState, why string)) *breaker {
	b := &breaker{pool: pool, config: config, tell: tell, state: poolstatus.BreakerClosed}
	b.quiet.Store(true)
	return b
}

// Quiet reports whether the breaker is closed and has counted no failure since the last
// success: then Succeeded changes nothing.
func (b *breaker) Quiet() bool { return b.quiet.Load() }

// Admit lets a call through or fails with circuit_open. A probe other than zero marks the
// call as a probe, which must end in GiveBack or Succeeded.
func (b *breaker) Admit(now time.Time) (probe uint64, err error) {
	if !b.shut.Load() {
		return 0, nil
	}
	probe, first, err := b.admitSlowly(now)
	if first {
		b.tell(poolstatus.BreakerHalfOpen, "a call is let through to see whether it's over")
	}
	return probe, err
}

func (b *breaker) admitSlowly(now time.Time) (probe uint64, first bool, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	conf := b.config()
	left := b.retryAt.Sub(now)
	switch {
	case b.state == poolstatus.BreakerClosed || conf.Threshold < 0:
		return 0, false, nil
	case b.state == poolstatus.BreakerHalfOpen && b.probes < conf.Probes:
		b.probes++
		return b.round, false, nil
	case b.state == poolstatus.BreakerHalfOpen && left > 0:
		return 0, false, b.refusal(min(left, probeRetry))
	case left > 0:
		return 0, false, b.refusal(left)
	}
	// It's time for the first probe, or for another one because those under way have
	// taken longer than Reset.
	first = b.state == poolstatus.BreakerOpen
	b.state = poolstatus.BreakerHalfOpen
	b.retryAt = now.Add(conf.Reset)
	b.round++
	b.probes = 1
	b.passed = 0
	return b.round, first, nil
}

func (b *breaker) refusal(left time.Duration) error {
	e := errdefs.Wrap(errdefs.CircuitOpen, b.newest, "pool %s refuses calls, since a worker crashed, hung or couldn't start %d times in a row", b.pool, b.failures)
	e.RetryAfter = left
	e.Hint = "try again in " + left.Round(time.Millisecond).String()
	return e
}

// Refuses fails with circuit_open when the breaker has opened after Admit let a call
// through. A probe is never refused.
func (b *breaker) Refuses(now time.Time, probe uint64) error {
	if probe != 0 || !b.shut.Load() {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if left := b.retryAt.Sub(now); b.state == poolstatus.BreakerOpen && left > 0 && b.config().Threshold >= 0 {
		return b.refusal(left)
	}
	return nil
}

// GiveBack ends a probe that says nothing about the workers, and so makes room for another probe. It does
// nothing if probe is zero, which marks a call that wasn't a probe.
func (b *breaker) GiveBack(probe uint64) {
	if probe == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.state == poolstatus.BreakerHalfOpen && b.round == probe {
		b.probes--
	}
}

// Succeeded notes that a worker has answered a call. An error of the tool counts as an answer.
func (b *breaker) Succeeded(probe uint64) {
	if b.quiet.Load() {
		return
	}
	b.mu.Lock()
	closed := b.succeededLocked(probe)
	b.mu.Unlock()
	if closed {
		b.tell(poolstatus.BreakerClosed, "")
	}
}

func (b *breaker) succeededLocked(probe uint64) (closed bool) {
	switch {
	case b.state == poolstatus.BreakerClosed:
		b.forget()
	case b.state == poolstatus.BreakerHalfOpen && probe != 0:
		b.passed++
		if b.passed < b.config().Probes {
			return false
		}
		b.state = poolstatus.BreakerClosed
		b.forget()
		b.shut.Store(false)
		return true
	}
	return false
}

// forget forgets all failures.
func (b *breaker) forget() {
	b.failures, b.starts, b.newest = 0, 0, nil
	b.quiet.Store(true)
}

// Crashed counts a worker that crashed or hung. killed says that the worker ended by a SIGKILL that the host
// didn't send.
func (b *breaker) Crashed(now time.Time, why error, killed bool) {
	b.mu.Lock()
	if killed && now.Sub(b.lastKill) < oneKill {
		b.mu.Unlock()
		return
	}
	if killed {
		b.lastKill = now
	}
	opened := b.fail(now, why, ofARunningWorker)
	b.mu.Unlock()
	if opened {
		b.tell(poolstatus.BreakerOpen, why.Error())
	}
}

// StartFailed counts a worker that couldn't start.
func (b *breaker) StartFailed(now time.Time, why error) {
	b.mu.Lock()
	opened := b.fail(now, why, ofAStart)
	b.mu.Unlock()
	if opened {
		b.tell(poolstatus.BreakerOpen, why.Error())
	}
}

// The values for the parameter start of fail.
const (
	ofAStart         = true
	ofARunningWorker = false
)

func (b *breaker) fail(now time.Time, why error, start bool) (opened bool) {
	b.quiet.Store(false)
	b.failures++
	b.newest = why
	if start {
		b.starts++
	}
	conf := b.config()
	belowThreshold := b.state == poolstatus.BreakerClosed && b.failures < conf.Threshold
	if conf.Threshold < 0 || b.state == poolstatus.BreakerOpen || belowThreshold {
		return false
	}
	b.state = poolstatus.BreakerOpen
	b.retryAt = now.Add(conf.Reset)
	b.shut.Store(true)
	return true
}

// Started notes that a worker could start. The starts that failed before don't count any
// more, which may close the breaker.
func (b *breaker) Started() {
	if b.quiet.Load() {
		return
	}
	b.mu.Lock()
	closed := b.startedLocked()
	b.mu.Unlock()
	if closed {
		b.tell(poolstatus.BreakerClosed, "a worker could start")
	}
}

func (b *breaker) startedLocked() (closed bool) {
	b.failures -= b.starts
	b.starts = 0
	closed = b.state == poolstatus.BreakerOpen && b.failures < b.config().Threshold
	if closed {
		b.state = poolstatus.BreakerClosed
		b.shut.Store(false)
	}
	if b.state == poolstatus.BreakerClosed && b.failures == 0 {
		b.forget()
	}
	return closed
}

// Reset closes the breaker, since the workers that have failed had another configuration.
func (b *breaker) Reset() {
	b.mu.Lock()
	wasShut := b.shut.Swap(false)
	b.state = poolstatus.BreakerClosed
	b.forget()
	b.mu.Unlock()
	if wasShut {
		b.tell(poolstatus.BreakerClosed, "the workers have another configuration")
	}
}

// Status is the breaker's state now.
func (b *breaker) Status() poolstatus.Breaker {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := poolstatus.Breaker{State: b.state, Failures: b.failures}
	if b.state == poolstatus.BreakerOpen {
		s.RetryAt = b.retryAt
	}
	return s
}
