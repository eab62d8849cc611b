package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/host/embed"
)

// start is what one more worker costs.
type start struct {
	Method  string  `json:"method"`
	Seconds float64 `json:"seconds"`
	Memory  uint64  `json:"memory"`
}

func measureStarts(ctx context.Context, o options) (all []start, _ error) {
	for _, method := range []string{"start=exec", "start=fork", "start=fork spare_workers=1"} {
		s, err := measureStart(ctx, o, method)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", method, err)
		}
		all = append(all, s)
	}
	return all, nil
}

// measureStart lets a pool grow by one worker in each round.
func measureStart(ctx context.Context, o options, method string) (start, error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return start{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	sp, err := embed.Start(ctx, embed.Config{Adapter: adapter, Set: o.knobs(workload{}, append(strings.Fields(method), "data_dir="+dir)...)})
	if err != nil {
		return start{}, err
	}
	defer func() { _ = sp.Shutdown(ctx) }() // the figures stand
	var times []time.Duration
	for size := workers + 1; size <= workers+o.rounds; size++ {
		<-time.After(o.each) // the machine comes to rest, and a spare worker is replaced
		began := time.Now()
		if err := growPool(ctx, sp, size); err != nil {
			return start{}, err
		}
		times = append(times, time.Since(began))
	}
	memory, err := memoryOf(sp.Workers("")[0].Process.PID, "Pss")
	return start{method, median(times, time.Duration.Seconds), memory}, err
}

// growPool returns when the pool has this many ready workers.
func growPool(ctx context.Context, sp *embed.Host, size int) error {
	if _, err := sp.SetPoolOverrides(ctx, "default", map[string]string{"pool_size": strconv.Itoa(size)}); err != nil {
		return err
	}
	for tick := time.Tick(time.Millisecond); sp.Status().Pools[0].Ready < size && ctx.Err() == nil; {
		<-tick
	}
	return ctx.Err()
}

// startGrowingPool starts a system whose call is the start of one more worker.
func (s *systems) startGrowingPool(ctx context.Context) (system, error) {
	size := 1
	sp, err := embed.Start(ctx, embed.Config{Adapter: adapter, Set: s.knobs(workload{}, "pool_size=1", "data_dir="+s.dir)})
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, sp.Close)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) {
			size++
			return 0, growPool(ctx, sp, size)
		})
	}, nil
}
