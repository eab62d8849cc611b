package page

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
)

// Ten minutes of points are kept, so the charts are full when the page opens.
const (
	sampleInterval = 2 * time.Second
	maxPoints      = 300
)

// Page serves one host.
type Page struct {
	Engine *host.Host

	points atomic.Pointer[[]point]
}

// point is one sample of the charts. Calls and Errors are rates per second. P50 and P99 are the run
// times of the slowest pool, in seconds.
type point struct {
	At     int64   `json:"at"` // Unix milliseconds
	Calls  float64 `json:"calls"`
	Errors float64 `json:"errors"`
	P50    float64 `json:"p50"`
	P99    float64 `json:"p99"`
	Queued int     `json:"queued"`
	Busy   int     `json:"busy"`
	Memory uint64  `json:"memory"`
}

// Run samples until ctx ends.
func (p *Page) Run(ctx context.Context) {
	var points []point
	before, then := p.Engine.Status().Pools, time.Now()
	for {
		select {
		case <-time.After(sampleInterval):
		case <-ctx.Done():
			return
		}
		pools, now := p.Engine.Status().Pools, time.Now()
		next := between(before, pools, now.Sub(then).Seconds())
		for _, w := range p.Engine.Workers("") {
			next.Memory += w.RSS
		}
		next.At = now.UnixMilli()
		before, then = pools, now
		if len(points) == maxPoints {
			points = points[1:]
		}
		points = slices.Concat(points, []point{next}) // a copy, because requests read the old slice
		p.points.Store(new(points))
	}
}

// between makes the point for the time between two statuses.
func between(before, pools []poolstatus.Pool, seconds float64) (p point) {
	for _, pool := range pools {
		was := earlier(before, pool)
		run := pool.RunTime.Since(was.RunTime)
		p.P50 = max(p.P50, run.Quantile(0.5).Seconds())
		p.P99 = max(p.P99, run.Quantile(0.99).Seconds())
		p.Calls += float64(pool.Received-was.Received) / seconds
		for reason, n := range pool.Errors {
			p.Errors += float64(n-min(n, was.Errors[reason])) / seconds
		}
		p.Queued += pool.Queued
		p.Busy += pool.Busy
	}
	return p
}

// earlier finds a pool's former status. It's zero for a pool that was added since, also under a former name.
func earlier(before []poolstatus.Pool, now poolstatus.Pool) poolstatus.Pool {
	for _, was := range before {
		if was.Name == now.Name && was.Received <= now.Received {
			return was
		}
	}
	return poolstatus.Pool{}
}
