package breaker

import (
	"cmp"
	"time"

	"github.com/snakepit-go/snakepit/internal/defaults"
)

// Config says when a breaker opens, and for how long.
type Config struct {
	Threshold int           // crashes in a row, without a success between them, that open it; zero: 5; negative: no breaker
	Reset     time.Duration // how long it stays open; zero: 30 s
	Probes    int           // calls let through to see whether the workers are well again; zero: 1
}

// WithDefaults fills in what is zero.
func (c Config) WithDefaults() Config {
	c.Threshold = cmp.Or(c.Threshold, defaults.BreakerThreshold)
	c.Reset = cmp.Or(c.Reset, defaults.BreakerReset)
	c.Probes = cmp.Or(c.Probes, defaults.BreakerProbes)
	return c
}

// State says whether a breaker lets calls through.
type State string

// The states of a breaker.
const (
	Closed   State = "closed"    // all calls
	Open     State = "open"      // none
	HalfOpen State = "half_open" // Config.Probes calls, the probes
)

// Status is the state of a breaker at one moment.
type Status struct {
	State    State
	Failures int       // in a row: crashes, hangs and failed starts
	RetryAt  time.Time // when it lets calls through again; zero unless it's open
}
