package stats

import (
	"sync/atomic"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Counters has a counter for each key of a fixed set.
type Counters[K comparable] struct {
	counts map[K]*atomic.Uint64 // never changed
}

// NewCounters counts the keys given, from zero.
func NewCounters[K comparable](keys ...K) Counters[K] {
	c := Counters[K]{make(map[K]*atomic.Uint64, len(keys))}
	for _, k := range keys {
		c.counts[k] = new(atomic.Uint64)
	}
	return c
}

// Add counts k and reports whether it's in the set; any other key is ignored.
func (c Counters[K]) Add(k K) bool {
	n := c.counts[k]
	if n != nil {
		n.Add(1)
	}
	return n != nil
}

// Counts gives the counts that aren't zero.
func (c Counters[K]) Counts() map[K]uint64 {
	all := map[K]uint64{}
	for k, n := range c.counts {
		if n := n.Load(); n > 0 {
			all[k] = n
		}
	}
	return all
}

// Failures counts errors by reason.
type Failures struct{ reasons Counters[errdefs.Reason] }

// NewFailures counts from zero.
func NewFailures() Failures { return Failures{NewCounters(errdefs.Reasons()...)} }

// Add counts an error. A reason that errdefs doesn't have, which a worker may have made up,
// counts as internal: so the number of counters is fixed.
func (f Failures) Add(r errdefs.Reason) {
	if !f.reasons.Add(r) {
		f.reasons.Add(errdefs.Internal)
	}
}

// ByReason gives the counts that aren't zero.
func (f Failures) ByReason() map[errdefs.Reason]uint64 { return f.reasons.Counts() }
