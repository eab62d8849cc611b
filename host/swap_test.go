package host_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/driver/drivertest"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// modelLoad is how long a worker with a GPU starts, which is longer than the queue's timeout.
const modelLoad = 12 * time.Second

// fullMachine has one GPU for each worker of its pool, and no other.
type fullMachine struct {
	gpus     int
	trial    time.Duration // how long a start without a GPU takes
	raises   atomic.Value  // the exception of each start, as a string
	mu       sync.Mutex    // guards starting
	starting int
}

func (m *fullMachine) change(c *host.Config, l *drivertest.Launcher) {
	c.Pools[0].Size, c.Pools[0].Settings.GPUs, c.LaunchLimit = m.gpus, 1, m.gpus
	l.OnLaunch = func(ctx context.Context, spec driver.Spec, n int) error {
		if spec.Settings.GPUs == 0 {
			time.Sleep(m.trial)
			return m.failure("RuntimeError") // as an adapter that finds no GPU
		}
		if !m.take(l) {
			return errdefs.Wrap(errdefs.StartFailed, shortage(l), "no GPU")
		}
		defer m.started()
		if err := m.failure(""); err != nil {
			return err
		}
		return launchTakes(modelLoad)(ctx, spec, n)
	}
}

func shortage(l *drivertest.Launcher) (e adaptercode.ShortageError) {
	for _, w := range l.Live() {
		e.Blockers = append(e.Blockers, w.Spec.Worker)
	}
	return e
}

func (m *fullMachine) failure(otherwise string) error {
	exception, _ := m.raises.Load().(string)
	if exception == "" {
		exception = otherwise
	}
	if exception == "" {
		return nil
	}
	return &errdefs.Error{Reason: errdefs.StartFailed, Message: exception, Exception: &errdefs.Exception{Type: exception}}
}

func (m *fullMachine) take(l *drivertest.Launcher) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(l.Live())+m.starting >= m.gpus {
		return false
	}
	m.starting++
	return true
}

func (m *fullMachine) started() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.starting--
}

func TestWithoutAFreeGPUTheOldWorkerEndsFirstAndCallsWait(t *testing.T) {
	t.Parallel()
	reload := func(r *rig) error { return r.Reload(r.Context(), "ml", host.ReloadOptions{}) }
	wait := func(*rig) error { time.Sleep(time.Minute); return nil }
	for name, tt := range map[string]struct {
		gpus    int
		recycle pool.Recycle
		replace func(*rig) error
	}{
		"reload":          {gpus: 1, replace: reload},
		"reload of eight": {gpus: 8, replace: reload},
		"drain":           {gpus: 1, replace: func(r *rig) error { return r.DrainWorker(r.Context(), r.launcher.Live()[0].Spec.Worker) }},
		"age":             {1, pool.Recycle{MaxAge: 40 * time.Second}, wait},
		"calls":           {1, pool.Recycle{MaxCalls: 1000}, wait},
		"memory":          {1, pool.Recycle{MaxMemory: 1 << 20}, wait},
	} {
		t.Run(name, func(t *testing.T) {
			change := func(c *host.Config, l *drivertest.Launcher) {
				// A trial that took no time could free a GPU before a replacement beside it has first looked for one.
				(&fullMachine{gpus: tt.gpus, trial: time.Millisecond}).change(c, l)
				new(remembering).adapter(c, l)
				c.Pools[0].Recycle = tt.recycle
				l.Weigh = func(w *drivertest.Worker) uint64 { return map[bool]uint64{true: 2 << 20}[w == l.Workers()[0]] }
			}
			inBubble(t, change, func(r *rig) {
				r.ready()
				before := r.launcher.Live()
				stop := r.chat(3, driver.AffinityHome)
				time.Sleep(time.Second)
				if err := tt.replace(r); err != nil {
					r.Error(err)
				}
				time.Sleep(time.Second)
				if calls, wrong := stop(); len(wrong) > 0 {
					r.Errorf("%d of %d calls went wrong: %v", len(wrong), calls, wrong)
				}
				if slices.ContainsFunc(before, func(w *drivertest.Worker) bool { return !w.Stopped() }) || r.hasEvent(poolstatus.EventStartFailed) {
					r.Errorf("an old worker serves on, or a start has failed: %+v", r.settled())
				}
			})
		})
	}
}

func TestSessionGetsItsNewHomeAfterASwapWithoutACall(t *testing.T) {
	var adapter remembering
	change := func(c *host.Config, l *drivertest.Launcher) {
		(&fullMachine{gpus: 1}).change(c, l)
		adapter.adapter(c, l)
	}
	inBubble(t, change, func(r *rig) {
		r.ready()
		r.must(driver.Request{Tool: "say", Session: "ann", Payload: []byte("tea")})
		if took := timed(func() { _ = r.Reload(r.Context(), "ml", host.ReloadOptions{}) }); took != modelLoad {
			r.Errorf("the reload took %s, want one start", took)
		}
		r.settled()
		adapter.mu.Lock()
		defer adapter.mu.Unlock()
		if got := adapter.said[r.launcher.Live()[0].Spec.Worker]["ann"]; got != "tea" {
			r.Errorf("the new worker has %q of the session", got)
		}
	})
}

func TestBrokenCodeLeavesTheWorkerWithTheOnlyGPU(t *testing.T) {
	for _, exception := range []string{"SyntaxError", "ModuleNotFoundError"} {
		machine := &fullMachine{gpus: 1}
		inBubbleNow(t, machine.change, func(r *rig) {
			r.ready()
			before := r.launcher.Live()
			machine.raises.Store(exception)
			if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); !strings.Contains(fmt.Sprint(err), exception) {
				r.Errorf("the reload gives %v, want %s", err, exception)
			}
			r.must(driver.Request{Tool: "echo"})
			if !slices.Equal(before, r.launcher.Live()) {
				r.Error("the old worker has ended")
			}
		})
	}
}

func TestFailedSwapSaysThatTheOldWorkerHasEndedAndThePoolRecovers(t *testing.T) {
	machine := &fullMachine{gpus: 1}
	inBubble(t, machine.change, func(r *rig) {
		r.ready()
		machine.raises.Store("FileNotFoundError")
		if err := r.Reload(r.Context(), "ml", host.ReloadOptions{}); !strings.Contains(fmt.Sprint(err), "FileNotFoundError; the old worker had ended") {
			r.Errorf("the reload gives %v", err)
		}
		machine.raises.Store("")
		time.Sleep(2 * time.Minute)
		r.must(driver.Request{Tool: "echo"})
		if s := r.settled(); s.Ready != 1 || s.Size != 1 {
			r.Errorf("status %+v", s)
		}
	})
}

func TestChangeThatIsInterruptedDuringASwapIsUndone(t *testing.T) {
	inBubble(t, (&fullMachine{gpus: 1}).change, func(r *rig) {
		r.ready()
		next := r.config()
		next.Command.Adapter = "next.py"
		ctx, cancel := context.WithTimeout(r.Context(), modelLoad/2)
		defer cancel()
		_, _ = r.Reconfigure(ctx, []pool.Config{next}) // What counts is the pool afterwards.
		time.Sleep(5 * modelLoad)                      // the bubble's clock
		r.must(driver.Request{Tool: "echo"})
		if live := r.launcher.Live(); len(live) != 1 || live[0].Spec.Command.Adapter != r.config().Command.Adapter {
			r.Errorf("the pool has %d workers, or one with other code than its configuration: %+v", len(live), r.settled())
		}
	})
}
