package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit"
	hostclient "github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/host/embed"
	"github.com/snakepit-go/snakepit/proto/values"
)

const adapter = folder + "echo.py"

type arguments struct {
	Data any `json:"data"`
}

func startHost(ctx context.Context, o options, set ...string) (*embed.Host, error) {
	set = append(set, o.set...)
	return embed.Start(ctx, embed.Config{Adapter: adapter, Set: append(set, "python="+o.python, "pool_size="+strconv.Itoa(workers))})
}

func (s *systems) startEmbedded(ctx context.Context, name string) (_ system, err error) {
	var sp *embed.Host
	if name == unobserved {
		sp, err = startHost(ctx, s.options)
	} else {
		sp, err = s.startObserved(ctx)
	}
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, sp.Close)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		if !w.put {
			return timed(ctx, w, d, echoBy(sp, w, w.value()))
		}
		value, release, err := sp.Put(w.value())
		if err != nil {
			return figures{}, err
		}
		defer release()
		return timed(ctx, w, d, echoBy(sp, w, value))
	}, nil
}

func (s *systems) startInPlace(ctx context.Context, _ string) (system, error) {
	host, err := s.started(ctx, embedded)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		w.inPlace = true
		return host(ctx, w, d)
	}, err
}

func (s *systems) startClient(ctx context.Context, _ string) (system, error) {
	socket := filepath.Join(s.dir, "host")
	_, _, err := s.process(ctx, s.program, "serve", "-o", "json", "--adapter", adapter, "--workers", strconv.Itoa(workers),
		"--data-dir", filepath.Join(s.dir, "data"), "--set", "python="+s.python, "--set", "socket="+socket)
	if err != nil {
		return nil, err
	}
	sp, err := hostclient.Dial(ctx, socket)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, sp.Close)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		return timed(ctx, w, d, echoBy(sp, w, w.value()))
	}, nil
}

func (w workload) value() any {
	if w.Array {
		return values.Array{DType: "<f8", Shape: []int{w.Size / 8}, Data: w.data()}
	}
	return w.data()
}

func echoBy(sp snakepit.Caller, w workload, value any) func(context.Context, int) (int, error) {
	return func(ctx context.Context, caller int) (int, error) {
		var opts []snakepit.CallOption
		switch {
		case w.inPlace:
			return echoInPlace(ctx, sp, w, value)
		case w.put:
			return snakepit.Call[int](ctx, sp, "size", arguments{value})
		case w.Array:
			got, err := snakepit.Call[values.Array](ctx, sp, "echo_array", arguments{value})
			return len(got.Data), err
		case w.chunks > 0:
			return streamBy(ctx, sp, map[string]any{"data": value, "times": w.chunks})
		case w.session:
			opts = append(opts, snakepit.Session(strconv.Itoa(caller)))
		}
		got, err := snakepit.Call[[]byte](ctx, sp, "echo", arguments{value}, opts...)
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

func streamBy(ctx context.Context, sp snakepit.Caller, args any) (size int, _ error) {
	for chunk, err := range snakepit.Stream[[]byte](ctx, sp, "repeat", args) {
		if err != nil {
			return 0, err
		}
		size += len(chunk)
	}
	return size, nil
}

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
	sp, err := startHost(ctx, o, append(strings.Fields(method), "data_dir="+dir)...)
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
	memory, err := proportionalMemory(sp.Workers("")[0].Process.PID)
	return start{method, median(times, time.Duration.Seconds), memory}, err
}

// proportionalMemory counts a page that n processes share as 1/n.
func proportionalMemory(pid int) (uint64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nPss:")
	var kib uint64
	_, err = fmt.Sscan(rest, &kib)
	return kib << 10, err
}
