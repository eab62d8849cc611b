package snakepittest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/plugin/worker"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// launcher starts workers in memory.
type launcher struct {
	adapters map[string]worker.Adapter // by pool
	workers  sync.WaitGroup

	mu      sync.Mutex     // guards running
	running map[string]int // calls of each tool whose function hasn't returned yet
}

func newLauncher(pools []Pool) *launcher {
	l := &launcher{adapters: map[string]worker.Adapter{}, running: map[string]int{}}
	for _, p := range pools {
		a := p.Adapter
		a.Tools = slices.Clone(a.Tools)
		for i := range a.Tools {
			a.Tools[i].Run = l.watched(a.Tools[i].Name, a.Tools[i].Run)
		}
		l.adapters[p.Name] = a
	}
	return l
}

// Launch implements driver.Launcher.
func (l *launcher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	a := l.adapters[spec.Pool]
	a.Slots = cmp.Or(spec.Settings.Slots, a.Slots)
	process, err := worker.StartInProcess(ctx, a, lane.Config{
		Agent: "snakepittest", Limits: lane.Limits{MaxPayload: int(spec.Settings.MaxPayload)},
		Serve: func(ctx context.Context, in *lane.Inbound) {
			in.End(serve.ServeTool(ctx, spec.Worker, lane.InvocationOf(in.Request())))
		},
	})
	if err != nil {
		return nil, err
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	w := &inMemory{
		id: spec.Worker, process: process, stopTimeout: spec.Settings.StopTimeout, end: end,
		killed: make(chan struct{}), done: make(chan struct{}),
	}
	l.workers.Go(func() { w.run(life) })
	return w, nil
}

// watched counts a tool's calls, so that Close can name the tools that don't return. An error
// that would mean that no worker has run the call gets MayHaveRun, because the tool has run.
func (l *launcher) watched(name string, run func(context.Context, *worker.Call) (any, error)) func(context.Context, *worker.Call) (any, error) {
	if run == nil {
		return nil // the adapter's check says what is wrong with the tool
	}
	return func(ctx context.Context, c *worker.Call) (any, error) {
		l.count(name, 1)
		defer l.count(name, -1)
		result, err := run(ctx, c)
		if r := errdefs.ReasonOf(err); r == errdefs.WorkerCrashed || r == errdefs.Draining {
			e := *errdefs.Of(err)
			e.MayHaveRun = true
			err = &e
		}
		return result, err
	}
}

func (l *launcher) count(tool string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running[tool] += n
	if l.running[tool] == 0 {
		delete(l.running, tool)
	}
}

// stuck names the tools whose functions haven't returned; empty: none.
func (l *launcher) stuck() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var names []string
	for name := range l.running {
		names = append(names, name)
	}
	slices.Sort(names)
	return strings.Join(names, ", ")
}

// ReleasePool implements driver.Launcher.
func (*launcher) ReleasePool(string) {}

// Survivors implements driver.Launcher. No worker outlives its host, so the other methods of driver.Reattacher have nothing to do.
func (*launcher) Survivors() []driver.Survivor { return nil }

func (*launcher) Reattach(_ context.Context, spec driver.Spec, _ driver.ToolServer) (driver.Worker, error) {
	return nil, errdefs.New(errdefs.WorkerNotFound, "no worker %s was left", spec.Worker)
}

func (*launcher) Forsake(driver.WorkerID) {}
func (*launcher) LastLoss() time.Time     { return time.Time{} }
func (*launcher) ExpectLoss()             {}
