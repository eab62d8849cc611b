package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/proto/values"
)

const adapter = folder + "echo.py"

type arguments struct {
	Data any `json:"data"`
}

// knobs returns the settings of a host that runs the workload w. The user's --set values come last, so they override the
// others.
func (o options) knobs(w workload, more ...string) []string {
	knobs := []string{"python=" + o.python, "pool_size=" + strconv.Itoa(workers)}
	if w.slots > 0 {
		knobs = append(knobs, "slots="+strconv.Itoa(w.slots))
	}
	if w.durable != "" {
		knobs = append(knobs, "queue_size=5000")
	}
	if w.stage == largeStage { // One worker has all calls, which take seconds.
		knobs = append(knobs, "pool_size=1", "call_timeout=10m")
	}
	if w.durability != "" {
		knobs = append(knobs, "session_durability="+w.durability)
	}
	return slices.Concat(knobs, more, o.set)
}

func (s *systems) startEmbedded(ctx context.Context, name string, w workload) (system, error) {
	var telemetry []string
	if name != unobserved {
		telemetry = append(s.telemetryKnobs(), "health_listen=0", "health_metrics=true") // It has no data directory for tokens.
	}
	sp, err := embed.Start(ctx, embed.Config{Adapter: adapter, Set: s.knobs(w, telemetry...)})
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, sp.Close)
	if name != unobserved {
		s.scrape(ctx, sp.HealthURL(), "")
	}
	if !w.apart {
		return callsOf(sp), nil
	}
	var pids []int
	for _, worker := range sp.Workers("") {
		pids = append(pids, worker.Process.PID)
	}
	return withMemory(callsOf(sp), os.Getpid(), pids), nil
}

func (s *systems) startInPlace(ctx context.Context, w workload) (system, error) {
	host, err := s.started(ctx, embedded, w)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		w.inPlace = true
		return host(ctx, w, d)
	}, err
}

// putter is a caller that can place a buffer in shared memory.
type putter interface {
	Put(buffer any) (value any, release func(), err error)
}

// callsOf returns a system that runs workloads through sp, which is an embedded host or a client.
func callsOf(sp snakepit.Caller) system {
	visits := map[string]*sessionVisits{} // by workload
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		switch {
		case w.put:
			return timedPut(ctx, sp, w, d)
		case w.sessions == 0 && w.durable != "":
			return timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) {
				return callDurably(ctx, sp, w, snakepit.CallID(rand.Text()))
			})
		case w.sessions == 0:
			return timed(ctx, w, d, echoBy(sp, w, w.value()))
		case visits[w.Name] == nil:
			visits[w.Name] = newSessionVisits(sp, w)
			if err := visits[w.Name].openAll(ctx); err != nil {
				return figures{}, err
			}
		}
		return timed(ctx, w, d, visits[w.Name].callNext)
	}
}

func timedPut(ctx context.Context, sp snakepit.Caller, w workload, d time.Duration) (figures, error) {
	p, ok := sp.(putter)
	if !ok {
		return figures{}, fmt.Errorf("%T has no Put", sp)
	}
	value, release, err := p.Put(w.value())
	if err != nil {
		return figures{}, err
	}
	defer release()
	return timed(ctx, w, d, echoBy(sp, w, value))
}

func (w workload) value() any {
	if w.Array {
		return values.Array{DType: "<f8", Shape: []int{w.Size / 8}, Data: w.data()}
	}
	return w.data()
}

func echoBy(sp snakepit.Caller, w workload, value any) func(context.Context, int) (int, error) {
	tool := "echo"
	if w.async {
		tool = "echo_async"
	}
	return func(ctx context.Context, _ int) (int, error) {
		switch {
		case w.inPlace:
			return echoInPlace(ctx, sp, w, value)
		case w.put:
			return snakepit.Call[int](ctx, sp, "size", arguments{value})
		case w.Array:
			got, err := snakepit.Call[values.Array](ctx, sp, "echo_array", arguments{value})
			return len(got.Data), err
		case w.chunks > 0:
			return streamBy[[]byte](ctx, sp, "repeat", map[string]any{"data": value, "times": w.chunks})
		}
		got, err := snakepit.Call[[]byte](ctx, sp, tool, arguments{value})
		return len(got), err
	}
}

func echoInPlace(ctx context.Context, sp snakepit.Caller, w workload, value any) (int, error) {
	var loan snakepit.Loan
	defer loan.Release()
	tool := "echo_in_place"
	if w.Array {
		tool = "echo_array_in_place"
	}
	got, err := snakepit.Call[values.Array](ctx, sp, tool, arguments{value}, snakepit.InPlace(&loan))
	return len(got.Data), err
}

func streamBy[T []byte | string](ctx context.Context, sp snakepit.Caller, tool string, args any) (size int, _ error) {
	for chunk, err := range snakepit.Stream[T](ctx, sp, tool, args) {
		if err != nil {
			return 0, err
		}
		size += len(chunk)
	}
	return size, nil
}
