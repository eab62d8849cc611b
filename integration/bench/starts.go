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

// start is the time and the memory that one more worker costs, with one method of starting workers.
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

// measureStart grows a pool by one worker in each round. It returns the median time for that, and one worker's memory.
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
	defer func() { _ = sp.Shutdown(ctx) }() // an error here doesn't affect the results
	var times []time.Duration
	for size := workers + 1; size <= workers+o.rounds; size++ {
		<-time.After(o.each) // let the machine become idle, and let the pool replace its spare worker
		began := time.Now()
		if err := growPool(ctx, sp, size); err != nil {
			return start{}, err
		}
		times = append(times, time.Since(began))
	}
	memory, err := memoryOf(sp.Workers("")[0].Process.PID, "Pss")
	return start{method, median(times, time.Duration.Seconds), memory}, err
}

// growPool sets the pool's size, and blocks until that many workers are ready.
func growPool(ctx context.Context, sp *embed.Host, size int) error {
	if _, err := sp.SetPoolOverrides(ctx, "default", map[string]string{"pool_size": strconv.Itoa(size)}); err != nil {
		return err
	}
	for tick := time.Tick(time.Millisecond); sp.Status().Pools[0].Ready < size && ctx.Err() == nil; {
		<-tick
	}
	return ctx.Err()
}

// startGrowingPool starts a host, and returns a system in which each measured "call" adds one worker to the host's pool.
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
