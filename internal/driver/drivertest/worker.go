package drivertest

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Worker is a fake driver.Worker.
type Worker struct {
	driver.NoProcess

	Spec driver.Spec

	launcher *Launcher
	serve    driver.ToolServer
	pid      int
	done     chan struct{}
	calls    sync.WaitGroup // not waited for: they end with the worker

	mu      sync.Mutex // guards all below
	err     error
	running map[*running]struct{} // calls, including those that wait
	active  int                   // number of calls with a slot
	waiting []*running            // calls that wait for a slot, in their order
	most    int
	stopped bool
	pins    int
	left    bool // the worker was left to another host, and is dead for this host
}

func newWorker(l *Launcher, spec driver.Spec, serve driver.ToolServer, pid int) *Worker {
	return &Worker{Spec: spec, launcher: l, serve: serve, pid: pid, done: make(chan struct{}), running: map[*running]struct{}{}}
}

// Description implements driver.Worker.
func (w *Worker) Description() driver.Description {
	var tools []driver.Tool
	for _, t := range w.launcher.Tools {
		tools = append(tools, t.Tool)
	}
	slices.SortFunc(tools, func(a, b driver.Tool) int { return strings.Compare(a.Name, b.Name) })
	return driver.Description{
		Adapter: "fake", Tools: tools, SDK: "0", Runtime: "go", Slots: w.slots(), Capabilities: w.launcher.capabilities(),
		Process: driver.Process{PID: w.pid},
	}
}

// Start implements driver.Worker.
//
//nolint:contextcheck // its ctx bounds the handing over alone, and the call outlives it
func (w *Worker) Start(_ context.Context, inv driver.Invocation) (driver.Run, error) {
	if w.launcher.OnStart != nil {
		if err := w.launcher.OnStart(w, inv); err != nil {
			return nil, err
		}
	}
	if inv.Session != "" && !inv.Local && !w.launcher.holds() {
		return nil, errdefs.New(errdefs.Fenced, "the lease has ended")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.alive() {
		return nil, errdefs.New(errdefs.WorkerCrashed, "worker %s is gone", w.Spec.Worker)
	}
	inv.Payload, inv.MorePayload = slices.Concat(append([][]byte{inv.Payload}, inv.MorePayload...)...), nil
	r, ctx := newRunning(w)
	w.running[r] = struct{}{}
	if w.active < w.slots() {
		w.active++
		close(r.turn)
	} else {
		w.waiting = append(w.waiting, r)
	}
	w.most = max(w.most, len(w.running))
	w.calls.Go(func() { r.work(ctx, inv) })
	return r, nil
}

// Done implements driver.Worker.
func (w *Worker) Done() <-chan struct{} { return w.done }

// Err implements driver.Worker.
func (w *Worker) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Stop implements driver.Worker. The worker ends at once, unless OnStop returns an
// error.
func (w *Worker) Stop(context.Context) error {
	if w.launcher.OnStop != nil {
		if err := w.launcher.OnStop(w); err != nil {
			return err
		}
	}
	w.mu.Lock()
	w.stopped = true
	w.mu.Unlock()
	w.die(nil)
	return nil
}

// Kill implements driver.Worker.
func (w *Worker) Kill(cause error) { w.die(cause) }

// Pin implements driver.Worker.
func (w *Worker) Pin() bool {
	if !w.launcher.holds() {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pins++
	return true
}

// Unpin implements driver.Worker.
func (w *Worker) Unpin() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pins--
}

// Frozen implements driver.Worker: a pinned worker waits for a lease.
func (w *Worker) Frozen() bool { return w.Pins() > 0 && !w.launcher.holds() }

// Pins counts the current pins of the worker.
func (w *Worker) Pins() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.pins
}

// RSS implements driver.Worker.
func (w *Worker) RSS() uint64 {
	if w.launcher.Weigh == nil {
		return 0
	}
	return w.launcher.Weigh(w)
}

// Probe implements driver.Worker.
func (w *Worker) Probe(ctx context.Context) (time.Duration, error) {
	if w.launcher.OnProbe == nil {
		return 0, nil
	}
	return w.launcher.OnProbe(ctx, w)
}

// Crash ends the worker as SIGSEGV would.
func (w *Worker) Crash() { w.CrashBy("SIGSEGV") }

// CrashBy ends the worker as the named signal would.
func (w *Worker) CrashBy(signal string) {
	w.die(&errdefs.Error{
		Reason: errdefs.WorkerCrashed, Message: "the process ended by signal " + signal, MayHaveRun: true,
		Exit: &errdefs.Exit{Code: -1, Signal: signal, Stderr: []string{"Segmentation fault"}},
	})
}

func (w *Worker) die(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.alive() {
		return
	}
	w.err = err
	close(w.done)
	for r := range w.running {
		r.cancel(err)
	}
}

func (w *Worker) alive() bool {
	select {
	case <-w.done:
		return false
	default:
		return true
	}
}

// Stopped reports whether the worker was asked to stop.
func (w *Worker) Stopped() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stopped
}

// Most is the largest number of calls that the worker had at once. Calls beyond its
// slots wait in it, as in a real worker.
func (w *Worker) Most() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.most
}

// crash is the error of a call whose worker is dead.
func (w *Worker) crash() error {
	e := *errdefs.New(errdefs.WorkerCrashed, "the worker was stopped")
	if err := w.Err(); err != nil {
		e = *errdefs.Of(err)
	}
	e.MayHaveRun = true
	return &e
}

// leave ends a call and gives its slot to the next call that waits. It reports whether
// the worker is alive.
func (w *Worker) leave(r *running) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.running, r)
	if i := slices.Index(w.waiting, r); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
	} else if len(w.waiting) > 0 {
		close(w.waiting[0].turn)
		w.waiting = w.waiting[1:]
	} else {
		w.active--
	}
	return w.alive()
}

func (w *Worker) slots() int { return cmp.Or(w.launcher.Slots, 1) }
