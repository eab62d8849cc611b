package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// lastRelease is the system that embeds the last release's host, with its SDK.
const lastRelease = "last release"

// largeCount is the number of a large value's models or rows.
const largeCount = 100_000

// The tools of large.py.
const (
	frameIn   = "frame_in"
	frameOut  = "frame_out"
	modelsIn  = "models_in"
	modelsOut = "models_out"
)

// largeWorkloads have hosts of their own, so that a worker's peak of memory belongs to one of them.
func largeWorkloads() (all []workload) {
	for _, tool := range []string{frameIn, frameOut, modelsIn, modelsOut} {
		all = append(all, workload{Name: "large: " + tool, operation: tool, Callers: 1, apart: true, stage: largeStage, systems: []string{embedded, lastRelease}})
	}
	return all
}

func largeRatios() (all []ratio) {
	for _, w := range largeWorkloads() {
		ours, beside := rowName{w.Name, embedded}, rowName{w.Name, lastRelease}
		all = append(all, ratio{"large/" + w.operation + "/time", latency, ours, beside}, ratio{"large/" + w.operation + "/peak", peak, ours, beside})
	}
	return all
}

// startForLarge starts a system of largeStage.
func (s *systems) startForLarge(ctx context.Context, name string, w workload) (system, error) {
	if name == lastRelease {
		return s.startLastRelease(ctx)
	}
	sp, err := s.embedWithJobs(ctx, w)
	if err != nil {
		return nil, err
	}
	call := largeCall(sp, w.operation)
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		f, err := timed(ctx, w, d, func(ctx context.Context, _ int) (int, error) { return 0, call(ctx) })
		for _, worker := range sp.Workers("") {
			size, unread := peakOf(worker.Process.PID)
			f.WorkerPeak, err = max(f.WorkerPeak, size), errors.Join(err, unread)
		}
		return f, err
	}, nil
}

func (s *systems) startLastRelease(ctx context.Context) (system, error) {
	old, err := buildRelease(ctx, release.Newest())
	if err != nil {
		return nil, err
	}
	if err := old.checkSDK(ctx, s.options); err != nil {
		return nil, err
	}
	return s.startChild(ctx, old.bench, embedded, old.flags()...)
}

func largeCall(sp snakepit.Caller, tool string) func(context.Context) error {
	switch tool {
	case frameIn:
		return sendMany(sp, tool, "frame", newVisit)
	case frameOut:
		return receiveMany(sp, tool, newVisit)
	case modelsIn:
		return sendMany(sp, tool, "orders", newOrder)
	}
	return receiveMany(sp, tool, newOrder)
}

// sendMany returns a call that sends largeCount items to a tool, which counts them.
func sendMany[T any](sp snakepit.Caller, tool, parameter string, item func(n int) T) func(context.Context) error {
	items := make([]T, largeCount)
	for n := range items {
		items[n] = item(n)
	}
	return func(ctx context.Context) error {
		count, err := snakepit.Call[int](ctx, sp, tool, map[string]any{parameter: items})
		if err == nil && count != largeCount {
			return fmt.Errorf("%d items have arrived", count)
		}
		return err
	}
}

// receiveMany returns a call that gets largeCount items from a tool, and checks their number and the last of them.
func receiveMany[T any](sp snakepit.Caller, tool string, item func(n int) T) func(context.Context) error {
	return func(ctx context.Context) error {
		items, err := snakepit.Call[[]T](ctx, sp, tool, countArguments{largeCount})
		if err != nil {
			return err
		}
		if len(items) != largeCount {
			return fmt.Errorf("%d items came back", len(items))
		}
		if got, want := items[largeCount-1], item(largeCount-1); !reflect.DeepEqual(got, want) {
			return fmt.Errorf("the last item is %+v, and not %+v", got, want)
		}
		return nil
	}
}

// visit is a row of the frame of large.py.
type visit struct {
	ID      int       `json:"id"`
	Page    string    `json:"page"`
	At      time.Time `json:"at"`
	Seconds float64   `json:"seconds"`
}

func firstMoment() time.Time { return time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC) }

func newVisit(n int) visit {
	return visit{ID: n, Page: fmt.Sprint("/orders/", n), At: firstMoment().Add(time.Duration(n) * time.Second), Seconds: float64(n) / 8}
}

// newOrder equals new_order of ordinary.py.
func newOrder(n int) order {
	o := order{ID: n, Customer: fmt.Sprint("customer ", n), Placed: firstMoment(), State: "open"}
	for i := range 3 {
		o.Lines = append(o.Lines, orderLine{SKU: fmt.Sprintf("sku-%d-%d", n, i), Count: i + 1, Price: 1.5 * float64(i)})
	}
	return o
}

// peakOf returns the largest resident memory that a process has had, in bytes.
func peakOf(pid int) (uint64, error) { return sizeIn(pid, "status", "VmHWM") }
