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

// startMetrics compares the results of measureStarts with the first of them.
func startMetrics(all []start) map[string]float64 {
	if len(all) == 0 {
		return nil
	}
	executed, forked, spare := all[0], all[1], all[2]
	return map[string]float64{
		"start-fork":        forked.Seconds / executed.Seconds,
		"start-spare":       spare.Seconds / executed.Seconds,
		"start-fork-memory": float64(forked.Memory) / float64(executed.Memory),
	}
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
		if _, err := sp.SetPoolOverrides(ctx, "default", map[string]string{"pool_size": strconv.Itoa(size)}); err != nil {
			return start{}, err
		}
		for tick := time.Tick(time.Millisecond); sp.Status().Pools[0].Ready < size && ctx.Err() == nil; {
			<-tick
		}
		times = append(times, time.Since(began))
	}
	memory, err := memoryOf(sp.Workers("")[0].Process.PID, "Pss")
	return start{method, median(times, time.Duration.Seconds), memory}, err
}
