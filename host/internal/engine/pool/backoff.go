package pool

import (
	"math/rand/v2"
	"time"
)

const (
	backoffBase  = 10 * time.Millisecond
	backoffMax   = 10 * time.Second
	backoffDecay = 10 * time.Second // each such span of a worker's life halves the number of earlier failures
	startWeight  = 5                // a failed start counts as much as this many deaths
	maxFailures  = 16
)

// backoff is how long a seat stays empty after a failure. The first death costs 10 ms; each
// further one doubles that, up to 10 s. Every 10 s that a worker lived halve the number of
// failures that count, and a call that ended well on it clears them all. The first failed start
// costs a sixth of a second, since each attempt costs a whole start.
type backoff struct {
	failures int
}

// Died counts the death of a worker that had lived so long.
func (b *backoff) Died(lived time.Duration) {
	b.failures >>= min(lived/backoffDecay, maxFailures)
	b.add(1)
}

// Served notes the death of a worker on which a call had ended well: the next worker starts at once.
func (b *backoff) Served() { b.failures = 0 }

// FailedToStart counts a start that failed.
func (b *backoff) FailedToStart() { b.add(startWeight) }

func (b *backoff) add(n int) { b.failures = min(b.failures+n, maxFailures) }

// Delay is how long to wait now: a random time between half of the delay and the whole, so
// that workers that died together don't start together.
func (b *backoff) Delay() time.Duration {
	if b.failures == 0 {
		return 0
	}
	d := min(backoffBase<<(b.failures-1), backoffMax)
	return d/2 + rand.N(d/2+1) //nolint:gosec // spreads load, protects nothing
}
