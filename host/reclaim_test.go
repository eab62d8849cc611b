package host_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// crowded is a pool of one worker with eight slots, whose busy interpreter takes so long
// for an answer. "slow" stops three seconds after its cancel.
func crowded(answer time.Duration) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		threads(8)(c, l)
		c.Pools[0].Heartbeat.Interval = -1
		l.OnProbe = func(ctx context.Context, _ *drivertest.Worker) (time.Duration, error) {
			return 0, sleep(ctx, answer)
		}
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "slow"}, Run: func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
			<-ctx.Done()
			select {
			case <-time.After(3 * time.Second):
			case <-c.Killed():
			}
			return nil, context.Cause(ctx)
		}})
	}
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// reclaimed opens calls of a tool, closes them, and gives how long their worker lived; ok:
// it outlived them.
func (r *rig) reclaimed(tool string, calls int) (took time.Duration, ok bool) {
	r.Helper()
	var w *drivertest.Worker
	var open []*host.Call
	for range calls {
		c := r.open(driver.Request{Tool: tool})
		open, w = append(open, c), r.launcher.Worker(c.Worker())
	}
	took = timed(func() {
		for _, c := range open {
			c.Close()
		}
		select {
		case <-w.Done():
		case <-time.After(time.Minute):
			ok = true
		}
	})
	return took, ok
}

func TestCancelledToolOfABusyWorkerHasItsTurnsToStop(t *testing.T) {
	inBubble(t, crowded(400*time.Millisecond), func(r *rig) {
		r.start(r.Context(), driver.Request{Tool: "busy"})
		r.start(r.Context(), driver.Request{Tool: "busy"})
		if took, ok := r.reclaimed("slow", 5); !ok {
			r.Errorf("the worker was killed after %s, and its tools would have stopped after 3 s", took)
		}
	})
}

func TestStuckToolOfABusyWorkerIsEndedAfterItsTurns(t *testing.T) {
	inBubble(t, crowded(100*time.Millisecond), func(r *rig) {
		other := r.start(r.Context(), driver.Request{Tool: "busy"})
		took, _ := r.reclaimed("stuck", 3)
		if want := 250*time.Millisecond + 30*100*time.Millisecond + 2*time.Second; took != want {
			r.Errorf("killed after %s, want %s: thirty answers, and the neighbour's grace", took, want)
		}
		r.wantReason(<-other, errdefs.WorkerCrashed)
	})
}

func TestStuckToolOfAQuietWorkerIsEndedAfterItsGrace(t *testing.T) {
	inBubble(t, crowded(time.Millisecond), func(r *rig) {
		if took, _ := r.reclaimed("stuck", 8); took != 500*time.Millisecond {
			r.Errorf("killed after %s", took)
		}
	})
}

func TestToolThatHoldsTheInterpreterIsEndedAfterItsGrace(t *testing.T) {
	inBubble(t, crowded(time.Hour), func(r *rig) {
		if took, _ := r.reclaimed("stuck", 1); took != 500*time.Millisecond {
			r.Errorf("killed after %s", took)
		}
	})
}

func TestResultsOfOtherCallsAreASignOfLife(t *testing.T) {
	inBubble(t, crowded(time.Hour), func(r *rig) {
		ctx, stop := context.WithCancel(r.Context())
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			for ctx.Err() == nil {
				_, _ = r.do(ctx, driver.Request{Tool: "short"})
			}
		}()
		if took, ok := r.reclaimed("slow", 1); !ok {
			r.Errorf("killed after %s, while other calls ended there", took)
		}
		stop()
		<-ended
	})
}

func TestCancelledCallsShareTheirProbes(t *testing.T) {
	var probes, most atomic.Int64
	change := func(c *host.Config, l *drivertest.Launcher) {
		crowded(0)(c, l)
		l.OnProbe = func(ctx context.Context, _ *drivertest.Worker) (time.Duration, error) {
			most.Store(max(most.Load(), probes.Add(1)))
			defer probes.Add(-1)
			return 0, sleep(ctx, 500*time.Millisecond)
		}
	}
	inBubble(t, change, func(r *rig) {
		r.reclaimed("slow", 8)
		if most.Load() != 1 {
			r.Errorf("%d probes at once for one worker", most.Load())
		}
	})
}

func TestGraceBeginsAnewWhileTheProcessIsStopped(t *testing.T) {
	var paused atomic.Bool
	change := func(c *host.Config, l *drivertest.Launcher) {
		crowded(0)(c, l)
		l.OnProbe = func(context.Context, *drivertest.Worker) (time.Duration, error) {
			if paused.Load() {
				return 0, driver.ErrPaused
			}
			return 0, nil
		}
	}
	inBubble(t, change, func(r *rig) {
		paused.Store(true)
		time.AfterFunc(10*time.Second, func() { paused.Store(false) })
		if took, _ := r.reclaimed("stuck", 1); took < 10*time.Second || took > 11*time.Second {
			r.Errorf("killed after %s, want one grace after the process went on", took)
		}
	})
}

// surgical is a host of one worker with a tool that must not be interrupted half-way.
func surgical(run func(context.Context, *drivertest.Call) ([]byte, error)) func(*host.Config, *drivertest.Launcher) {
	return func(c *host.Config, l *drivertest.Launcher) {
		c.Pools[0].Size = 1
		l.Tools = append(l.Tools, drivertest.Tool{Tool: driver.Tool{Name: "surgery", Cancel: "kill"}, Run: run})
	}
}

func TestToolThatAsksForItIsKilledAtOnce(t *testing.T) {
	inBubble(t, surgical(untilKilled), func(r *rig) {
		if took, survived := r.reclaimed("surgery", 1); took > 50*time.Millisecond || survived {
			r.Errorf("the worker lived on for %s", took)
		}
	})
}

func TestHookBeforeAToolThatAsksToBeKilledMayStop(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		surgical(untilKilled)(c, l)
		l.Hooks = map[string]func(context.Context, *drivertest.Call) ([]byte, error){
			"session_open": func(ctx context.Context, c *drivertest.Call) ([]byte, error) {
				<-ctx.Done()
				time.Sleep(100 * time.Millisecond)
				return c.Payload, context.Cause(ctx)
			},
		}
	}, func(r *rig) {
		r.ready()
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, err := r.do(ctx, driver.Request{Tool: "surgery", Session: "s"})
		r.wantReason(err, errdefs.Deadline)
		time.Sleep(time.Minute)
		if n := r.launcher.Launches(); n != 1 {
			r.Errorf("the worker was killed for a hook that stops: %d launches", n)
		}
	})
}

// lagging launches workers whose runs are done a little later than they give their result.
type lagging struct{ *drivertest.Launcher }

func (l lagging) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	w, err := l.Launcher.Launch(ctx, spec, serve)
	return laggingWorker{w}, err
}

type laggingWorker struct{ driver.Worker }

func (w laggingWorker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	run, err := w.Worker.Start(ctx, inv)
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		<-run.Done()
		time.Sleep(2 * time.Millisecond)
	}()
	return laggingRun{run, done}, nil
}

type laggingRun struct {
	driver.Run

	done chan struct{}
}

func (r laggingRun) Done() <-chan struct{} { return r.done }

func TestWorkerOutlivesAToolThatAsksToBeKilledAndSucceeds(t *testing.T) {
	inBubble(t, func(c *host.Config, l *drivertest.Launcher) {
		surgical(takes(time.Second))(c, l)
		c.Launcher = lagging{l}
	}, func(r *rig) {
		r.must(driver.Request{Tool: "surgery"})
		r.must(driver.Request{Tool: "surgery"})
		if n := r.launcher.Launches(); n != 1 {
			r.Errorf("%d launches", n)
		}
	})
}
