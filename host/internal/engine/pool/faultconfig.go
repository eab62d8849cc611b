package pool

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

func (r Retry) withDefaults() Retry {
	r.Attempts = cmp.Or(r.Attempts, defaults.RetryMaxAttempts)
	r.Backoff = cmp.Or(r.Backoff, defaults.RetryBackoff)
	r.MaxDelay = cmp.Or(r.MaxDelay, defaults.RetryMaxDelay)
	r.Jitter = cmp.Or(r.Jitter, defaults.RetryJitter)
	return r
}

func (b Barrier) withDefaults() Barrier {
	if b.ExitCodes == nil {
		b.ExitCodes = defaults.CrashBarrierExitCodes()
	}
	b.Retries = cmp.Or(b.Retries, defaults.CrashBarrierRetries)
	return b
}

func (h Heartbeat) withDefaults() Heartbeat {
	h.Interval = cmp.Or(h.Interval, defaults.HeartbeatInterval)
	h.Timeout = cmp.Or(h.Timeout, defaults.HeartbeatTimeout)
	h.MaxMissed = cmp.Or(h.MaxMissed, defaults.HeartbeatMaxMissed)
	return h
}

// validateFaults checks Retry, Barrier, Breaker and Heartbeat.
func (p Config) validateFaults(name string, check func(ok bool, format string, args ...any)) {
	check(p.Retry.Attempts > 0, "pool %q: Retry.Attempts is negative", name)
	check(p.Retry.Backoff > 0, "pool %q: Retry.Backoff is negative", name)
	check(p.Retry.MaxDelay > 0, "pool %q: Retry.MaxDelay is negative", name)
	check(p.Retry.Jitter <= 1, "pool %q: Retry.Jitter %g isn't 0 to 1", name, p.Retry.Jitter)
	check(p.Barrier.Taint >= 0, "pool %q: Barrier.Taint is negative", name)
	for _, code := range p.Barrier.ExitCodes {
		check(code >= 0 && code <= 255, "pool %q: Barrier.ExitCodes: %d isn't 0 to 255", name, code)
	}
	for _, t := range p.Barrier.ErrorTypes {
		class, _ := splitErrorType(t)
		check(class != "", "pool %q: Barrier.ErrorTypes: %q names no class", name, t)
	}
	check(p.Breaker.Reset > 0, "pool %q: Breaker.Reset is negative", name)
	check(p.Breaker.Probes > 0, "pool %q: Breaker.Probes is negative", name)
	check(p.Heartbeat.Timeout > 0, "pool %q: Heartbeat.Timeout is negative", name)
	check(p.Heartbeat.MaxMissed > 0, "pool %q: Heartbeat.MaxMissed is negative", name)
	check(p.Heartbeat.BusyTimeout >= 0, "pool %q: Heartbeat.BusyTimeout is negative", name)
}

// Delay is the pause before an attempt, after so many earlier pauses.
func (r Retry) Delay(pauses int) time.Duration {
	d := r.MaxDelay
	if pauses < 32 && r.Backoff < r.MaxDelay>>pauses {
		d = r.Backoff << pauses
	}
	random := time.Duration(float64(d) * max(r.Jitter, 0))
	return d - random + rand.N(random+1) //nolint:gosec // spreads load, protects nothing
}
