package drivertest

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// firstPID is the base of the fake workers' pids: launch n gets the pid firstPID+n.
const firstPID = 1000

// Launcher launches workers in memory. It implements driver.Launcher and
// driver.Reattacher. Set its fields before the first launch.
type Launcher struct {
	Tools []Tool // of every worker
	Slots int    // of every worker; zero: 1
	// Hooks are the adapter's hooks by their capability, such as session_open. They get
	// a call of the tool snakepit.session.open.
	Hooks map[string]func(ctx context.Context, call *Call) ([]byte, error)
	// Affinity is what the adapter asks for; empty: nothing.
	Affinity driver.Affinity
	// Lease reports whether the host has a lease. Without a lease no call of a session starts and no worker is
	// pinned. If Lease is nil, the host always has a lease.
	Lease func() bool
	Deaf  bool // workers ignore the cancel of a call that waits in them for a slot
	// OnLaunch runs at launch n, counted from 1. It may block, and its error fails the
	// launch. May be nil.
	OnLaunch func(ctx context.Context, spec driver.Spec, n int) error
	// OnReattach runs at each reattachment. It may block, and its error fails the
	// reattachment. May be nil.
	OnReattach func(ctx context.Context, spec driver.Spec) error
	// OnStart runs when a call reaches a worker. Its error refuses the call. May be
	// nil.
	OnStart func(w *Worker, inv driver.Invocation) error

	// OnProbe answers a probe; nil: workers answer at once.
	OnProbe func(ctx context.Context, w *Worker) (time.Duration, error)
	// Weigh returns a worker's resident memory; nil: it's unknown.
	Weigh func(w *Worker) uint64
	// OnStop runs when a worker is asked to stop. After an error the worker lives on.
	// May be nil.
	OnStop func(w *Worker) error

	mu      sync.Mutex // guards all below
	count   int
	workers []*Worker

	survivors map[driver.WorkerID]*Worker // the workers that Inherit has taken from the last launcher
	forsaken  []driver.WorkerID
}

// Tool is a tool of the fake workers.
type Tool struct {
	driver.Tool
	// Run returns the tool's result. It must return when ctx ends, or when call.Killed
	// is closed.
	Run func(ctx context.Context, call *Call) ([]byte, error)
}

// Launch implements driver.Launcher.
func (l *Launcher) Launch(ctx context.Context, spec driver.Spec, serve driver.ToolServer) (driver.Worker, error) {
	l.mu.Lock()
	l.count++
	n := l.count
	l.mu.Unlock()
	if l.OnLaunch != nil {
		if err := l.OnLaunch(ctx, spec, n); err != nil {
			return nil, err
		}
	}
	w := newWorker(l, spec, serve, firstPID+n)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.workers = append(l.workers, w)
	return w, nil
}

// Launches counts the launches, failed ones included.
func (l *Launcher) Launches() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.count
}

// Workers returns all launched workers in the order of their launch.
func (l *Launcher) Workers() []*Worker {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.workers)
}

// Live returns the workers that are alive.
func (l *Launcher) Live() []*Worker {
	return slices.DeleteFunc(l.Workers(), func(w *Worker) bool { return !w.alive() })
}

// Worker returns the worker with an id, or nil if there is none.
func (l *Launcher) Worker(id driver.WorkerID) *Worker {
	for _, w := range l.Workers() {
		if w.Spec.Worker == id {
			return w
		}
	}
	return nil
}

func (l *Launcher) holds() bool { return l.Lease == nil || l.Lease() }

func (l *Launcher) capabilities() []string {
	all := slices.Sorted(maps.Keys(l.Hooks))
	if l.Affinity != "" {
		all = append(all, "affinity_"+string(l.Affinity))
	}
	return all
}

func (l *Launcher) find(name string) *Tool {
	if hook, ok := strings.CutPrefix(name, "snakepit.session."); ok && l.Hooks["session_"+hook] != nil {
		return &Tool{Run: l.Hooks["session_"+hook]}
	}
	for i := range l.Tools {
		if l.Tools[i].Name == name {
			return &l.Tools[i]
		}
	}
	return nil
}
