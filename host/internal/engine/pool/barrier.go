package pool

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// exitCode is the exit as a shell on Linux reports it: 128 and the signal's number. It's
// -1 for signals that can't be configured to taint a seat.
func exitCode(x *errdefs.Exit) int {
	switch x.Signal {
	case "SIGILL":
		return 132
	case "SIGTRAP":
		return 133
	case "SIGABRT":
		return 134
	case "SIGBUS":
		return 135
	case "SIGFPE":
		return 136
	case "SIGKILL":
		return 137
	case "SIGSEGV":
		return 139
	case "SIGTERM":
		return 143
	case "SIGSYS":
		return 159
	}
	return x.Code
}

// taints reports whether such an end of a worker taints its seat.
func (b Barrier) taints(x *errdefs.Exit) bool {
	return x != nil && slices.Contains(b.ExitCodes, exitCode(x))
}

// splitErrorType splits "RuntimeError: CUDA error" into the class and the text that the
// message must contain.
func splitErrorType(t string) (class, text string) {
	class, text, _ = strings.Cut(t, ":")
	return strings.TrimSpace(class), strings.TrimSpace(text)
}

// brokenDevice is the kind that the SDK gives an exception after which its process can't use the GPU again.
const brokenDevice = "broken_device"

// matches gives brokenDevice, or the configured error type that an exception is an instance of.
func (b Barrier) matches(x *errdefs.Exception) (errorType string, ok bool) {
	if x == nil {
		return "", false
	}
	if x.Details["kind"] == brokenDevice && !b.IgnoresDevices {
		return brokenDevice, true
	}
	for _, t := range b.ErrorTypes {
		class, text := splitErrorType(t)
		isWanted := func(name string) bool { return isClass(name, class) }
		isInstance := isWanted(x.Type) || slices.ContainsFunc(x.Bases, isWanted)
		if isInstance && strings.Contains(x.Message, text) {
			return t, true
		}
	}
	return "", false
}

// isClass compares a class's full name with a name that may lack the module.
func isClass(full, name string) bool {
	return full == name || strings.HasSuffix(full, "."+name)
}

// taint has a worker take no more calls, and its seat drain and stop it. It reports
// whether it did.
func (p *Pool) taint(m *Member) bool {
	_, did := p.startDraining(m)
	if did {
		m.tainted.Store(true)
		close(m.mustStop)
	}
	return did
}

// countCrash tells the breaker of a worker that crashed or hung, once for each worker. The
// SIGKILL of a worker that was frozen for too long doesn't count: the node had lost its
// lease. Nor does the end of a claimed worker, which says something about its session alone,
// nor that of a worker with a stored job.
func (p *Pool) countCrash(m *Member, why error) {
	if m.storedJobs.Load() > 0 {
		m.blameJob()
	}
	if m.crashCounted.Swap(true) || p.isClaimed(m) {
		return
	}
	var e *errdefs.Error
	killed := errors.As(why, &e) && isKill(e)
	if killed && p.env.LeaseLost() {
		return
	}
	p.breaker.Crashed(time.Now(), why, killed)
}

// blameJob keeps a worker's end from the breaker and from its seat's backoff, which would lock callers out. The job's tool is
// slowed down instead.
func (m *Member) blameJob() {
	m.blameless.Store(true)
	m.crashCounted.Store(true)
}

// countKill tells the breaker of a worker that is about to be killed. The kill counts as a failure
// only if the worker hangs and isn't blameless. Whatever the worker's exit says later isn't counted.
func (p *Pool) countKill(m *Member, cause error) {
	if errdefs.ReasonOf(cause) == errdefs.WorkerHung && !m.blameless.Load() {
		p.countCrash(m, cause)
	}
	m.crashCounted.Store(true)
}

// isKill reports whether a worker ended by a SIGKILL that the host didn't send.
func isKill(e *errdefs.Error) bool {
	return e.Reason == errdefs.WorkerCrashed && e.Exit != nil && e.Exit.Signal == "SIGKILL"
}

// markLost takes a worker out of service whose process has ended, and emits that once.
// It's for workers that the pool didn't stop.
func (p *Pool) markLost(m *Member, err error) {
	var e *errdefs.Error
	known := errors.As(err, &e)
	conf := p.Config().Barrier
	taints := known && conf.taints(e.Exit) && !p.isClaimed(m)
	if taints && isKill(e) && p.env.LeaseLost() {
		taints = false // the end of the lease has killed the worker
	}
	lost := p.withdrawIf(m, poolstatus.WorkerDead, func() bool {
		if m.gone() {
			return false
		}
		m.tainted.Store(taints) // the seat reads this as soon as the worker counts as dead
		return true
	})
	if !lost || err == nil {
		return
	}
	p.event.emit(poolstatus.EventWorkerDied, m.id, errdefs.ReasonOf(err), err.Error())
	if !known {
		return
	}
	if taints && conf.Taint > 0 {
		p.event.emit(poolstatus.EventWorkerTainted, m.id, e.Reason, e.Exit.String()+": its seat stays empty for "+conf.Taint.String())
	}
	if !isKill(e) {
		p.countCrash(m, err) // a SIGKILL of an idle worker says nothing about the pool
	}
}

// taintDelay is how long the seat of a dead worker stays empty because the worker was
// tainted. A taint counts once, for one worker.
func (p *Pool) taintDelay(m *Member) time.Duration {
	if !m.tainted.Swap(false) {
		return 0
	}
	return p.Config().Barrier.Taint
}
