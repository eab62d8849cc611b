package pool

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

// Breaker says when a breaker opens, and for how long.
type Breaker struct {
	Threshold int           // crashes in a row, without a success between them, that open it; zero: 5; negative: no breaker
	Reset     time.Duration // how long it stays open; zero: 30 s
	Probes    int           // calls let through to see whether the workers are well again; zero: 1
}

// WithDefaults fills in what is zero.
func (c Breaker) WithDefaults() Breaker {
	c.Threshold = cmp.Or(c.Threshold, defaults.BreakerThreshold)
	c.Reset = cmp.Or(c.Reset, defaults.BreakerReset)
	c.Probes = cmp.Or(c.Probes, defaults.BreakerProbes)
	return c
}
