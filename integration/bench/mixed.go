package main

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit"
)

// The parameters of the mixed load, which runs quick calls beside long calls. Calls begin at a fixed rate, however long
// the earlier calls take, and one long call is running at all times.
const (
	mixedLength = 30 * time.Second
	mixedPace   = 50 * time.Millisecond
	mixedUsers  = 200
	quickCall   = 10 * time.Millisecond
	longCall    = 3 * time.Second
	longEvery   = int(longCall / mixedPace)
	mixedCalls  = int(mixedLength / mixedPace)
	// longUsers is how many users make only long calls. The other users make only quick calls, so that a quick call never
	// waits for a long call in its own session.
	longUsers = mixedCalls / longEvery
)

// mixedSetUp is one configuration for the mixed load: the tool to call, and the host or cluster that runs it.
type mixedSetUp struct {
	name, tool string
	workers    int // the number of workers of each host
	isCluster  bool
}

func mixedSetUps() []mixedSetUp {
	return []mixedSetUp{
		{name: "sleep", tool: "sleep", workers: 4},
		{name: "compute", tool: "compute", workers: 4},
		{name: "cluster", tool: "sleep", workers: 2, isCluster: true},
	}
}

// measureMixed runs the mixed load in each set-up, and prints the figures in the format of `go test -bench`.
func measureMixed(ctx context.Context, o options) error {
	failed := 0
	for _, setUp := range mixedSetUps() {
		plain, withMemory, err := setUp.measure(ctx, o)
		if err != nil {
			return fmt.Errorf("mixed load, %s: %w", setUp.name, err)
		}
		failed += plain.failed + withMemory.failed
		if err := cmp.Or(withMemory.lastFailure, plain.lastFailure); err != nil {
			fmt.Fprintln(os.Stderr, "bench: the last failure:", err)
		}
		const line = "BenchmarkMixed\t1\t%.3g mixed-%s\t%.0f %[2]s-memory-p95-ms\t%.0[4]f %[2]s-plain-p95-ms\n"
		ours, beside := withMemory.p95(), plain.p95()
		if _, err := fmt.Fprintf(os.Stdout, line, ours/beside, setUp.name, ours, beside); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintf(os.Stdout, "BenchmarkMixed\t1\t%d mixed-failed\n", failed)
	return err
}

// measure runs the mixed load twice: without sessions, and then in sessions that use their memory. It opens the sessions
// before both runs, so that their first checkpoints are taken during the run without sessions.
func (m mixedSetUp) measure(ctx context.Context, o options) (plain, withMemory *mixedRun, _ error) {
	o.set = append([]string{"pool_size=" + strconv.Itoa(m.workers)}, o.set...)
	all, err := newSystems(o)
	if err != nil {
		return nil, nil, err
	}
	defer all.close()
	sp, err := m.start(ctx, all)
	if err != nil {
		return nil, nil, err
	}
	plain, withMemory = &mixedRun{sp: sp, tool: m.tool}, &mixedRun{sp: sp, tool: m.tool, inSessions: true}
	for user := range mixedUsers {
		if err := withMemory.call(ctx, user, 0); err != nil {
			return nil, nil, err
		}
	}
	plain.run(ctx)
	withMemory.run(ctx)
	return plain, withMemory, ctx.Err()
}

func (m mixedSetUp) start(ctx context.Context, all *systems) (snakepit.Caller, error) {
	if !m.isCluster {
		h, err := all.serve(ctx, "mixed", workload{})
		if err != nil {
			return nil, err
		}
		return all.dial(ctx, h.socket)
	}
	hosts, err := all.formCluster(ctx, workload{})
	if err != nil {
		return nil, err
	}
	return all.dial(ctx, addressesOf(hosts)...)
}

// mixedRun is one run of the mixed load.
type mixedRun struct {
	sp         snakepit.Caller
	tool       string
	inSessions bool

	mu          sync.Mutex      // guards all below
	times       []time.Duration // how long each quick call took until its answer or its failure
	failed      int
	lastFailure error
}

func (r *mixedRun) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	dice := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // a fixed seed, so that each run picks the same users
	began := time.Now()
	for n := range max(longEvery, shrunk(mixedCalls)) {
		select {
		case <-time.After(time.Until(began.Add(time.Duration(n) * mixedPace))):
		case <-ctx.Done():
			return
		}
		user, length := longUsers+dice.IntN(mixedUsers-longUsers), quickCall
		if n%longEvery == 0 {
			user, length = n/longEvery, longCall
		}
		calls.Go(func() { r.timeCall(ctx, user, length) })
	}
}

func (r *mixedRun) timeCall(ctx context.Context, user int, length time.Duration) {
	began := time.Now()
	err := r.call(ctx, user, length)
	took := time.Since(began)
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.failed++
		r.lastFailure = err
	}
	if length == quickCall {
		r.times = append(r.times, took)
	}
}

func (r *mixedRun) call(ctx context.Context, user int, length time.Duration) error {
	var options []snakepit.CallOption
	if r.inSessions {
		options = append(options, snakepit.Session(fmt.Sprint("user-", user)))
	}
	return r.sp.Call(ctx, r.tool, map[string]any{"seconds": length.Seconds()}, nil, options...)
}

// p95 returns the 95th percentile of the quick calls' times, in milliseconds.
func (r *mixedRun) p95() float64 {
	return slices.Sorted(slices.Values(r.times))[len(r.times)*95/100].Seconds() * 1000
}
