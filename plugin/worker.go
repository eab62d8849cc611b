package plugin

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	goplugin "github.com/hashicorp/go-plugin"
	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/plugin/internal/confined"
	"github.com/snakepit-go/snakepit/plugin/lane"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// termTimeout is how long a worker has after SIGTERM.
const termTimeout = 500 * time.Millisecond

// lastResultsTimeout bounds awaitLastResults.
const lastResultsTimeout = 500 * time.Millisecond

// revokeAfter is how long a revocable call waits behind others before it's taken back. It's a
// few of the kernel's time slices, so that a worker isn't taken for slow when it has no CPU.
const revokeAfter = 20 * time.Millisecond

// worker is one live worker. Its run goroutine alone ends it, for every caller that asks.
type worker struct {
	id          driver.WorkerID
	desc        driver.Description
	logger      hclog.Logger
	dir         string
	ownFolder   string // the temporary folder in which it runs; empty: it has none
	proc        *process
	plugin      *goplugin.Client
	lane        *lane.Lane
	stopTimeout time.Duration
	gpus        []string // the devices that are assigned to it, or nil
	logLevel    *logLevel
	pool        string
	observer    Observer
	kept        *kept // nil if its calls end with their host
	hasStacks   bool
	stackWait   time.Duration // diagnosisTime, unless a test has changed it
	crashDir    string
	memory      atomic.Uint64 // the last sample of RSS
	usesMemory  atomic.Bool   // it may have the memory of sessions
	dumping     chan struct{} // capacity 1: full while the stack file is in use

	watchdog *confined.Watchdog // nil without a sandbox

	conn   *grpc.ClientConn // go-plugin's connection to the worker
	mark   *shim.Mark       // set while it runs a session's call; nil if there's no shim to look at it
	unmark func()           // made once, so that a call needs no closure of its own

	stopping chan struct{} // closed by the first Stop
	leaving  chan struct{} // closed by the first Leave
	done     chan struct{}

	mu             sync.Mutex     // guards the fields below
	stopRequested  bool           // Stop was called
	leaveRequested bool           // Leave was called
	err            error          // valid after done
	lastStacks     []driver.Stack // the stacks from when it was killed as hung, or crashed
}

var _ driver.Worker = (*worker)(nil)

// worker opens the lane and hands the process over to the worker's own goroutine.
func (s *startup) worker(ctx context.Context, desc driver.Description, conn *connection, serve driver.ToolServer) (driver.Worker, error) {
	w := &worker{
		id: s.spec.Worker, pool: s.spec.Pool, desc: desc, dir: s.dir, ownFolder: ownFolderOf(s.dir), gpus: s.l.gpus.of(s.spec.Worker),
		proc: s.proc, plugin: s.plugin, conn: conn.conn, kept: conn.kept, stopTimeout: s.stopTimeout(),
		logger: s.logger, logLevel: s.l.logLevel, observer: s.l.cfg.Observer, watchdog: s.watchdog,
		hasStacks: conn.stacks, stackWait: diagnosisTime, crashDir: s.l.cfg.CrashDir, dumping: make(chan struct{}, 1),
		stopping: make(chan struct{}), leaving: make(chan struct{}), done: make(chan struct{}),
	}
	w.RSS() // takes the first sample for w.memory
	if m, ok := s.proc.mark(); ok {
		w.mark = &m
		w.unmark = w.endSessionCall
	}
	cfg := lane.Config{
		Agent:  "snakepit",
		Limits: lane.Limits{MaxPayload: int(conn.maxPayload)},
		Serve:  w.serve(serve),
		Logger: s.logger,

		ArenaSize: int(s.spec.Settings.SharedMemory), LoanThreshold: int(s.spec.Settings.SharedMemoryThreshold), RevokeAfter: revokeAfter,
		MarkAfter: markAfter(desc),
	}
	if s.proc.isUntrusted() {
		distrust(&cfg)
	}
	if err := w.guard(ctx); err != nil {
		return nil, err
	}
	l, err := conn.open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	w.lane = l
	s.l.wg.Go(w.run)
	return w, nil
}

// Description implements driver.Worker.
func (w *worker) Description() driver.Description { return w.desc }

// Done implements driver.Worker.
func (w *worker) Done() <-chan struct{} { return w.done }

// Err implements driver.Worker.
func (w *worker) Err() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.err
}

// Start implements driver.Worker.
func (w *worker) Start(ctx context.Context, inv driver.Invocation) (driver.Run, error) {
	req := lane.RequestOf(inv, time.Now())
	w.noteTool(inv.Tool)
	if inv.Session != "" && !inv.Local && w.mark != nil {
		if !w.mark.Enter() {
			return nil, errFenced(w.id)
		}
		req.Over = w.unmark
	}
	if w.watchdog != nil {
		w.beginConfinedCall(ctx, &req)
	}
	call, err := w.lane.Open(ctx, req)
	if err != nil {
		if req.Over != nil {
			req.Over()
		}
		return nil, w.explain(ctx, err)
	}
	return &running{w: w, call: call}, nil
}

// CanRevoke implements driver.Revoker.
func (w *worker) CanRevoke() bool { return w.lane.CanRevoke() }

// Pin implements driver.Worker.
func (w *worker) Pin() bool { return w.mark == nil || w.mark.Enter() }

// Unpin implements driver.Worker.
func (w *worker) Unpin() {
	if w.mark != nil {
		w.mark.Leave()
	}
}

func errFenced(id driver.WorkerID) error {
	e := errdefs.New(errdefs.Fenced, "the host's lease has ended, so it may not run calls of sessions")
	e.Hint = "call again: another host takes the session over, or this one gets its lease back"
	return e.At(errdefs.Where{Worker: string(id)})
}

// Stop implements driver.Worker.
func (w *worker) Stop(ctx context.Context) error {
	w.mu.Lock()
	first := !w.stopRequested
	w.stopRequested = true
	w.mu.Unlock()
	if first {
		close(w.stopping)
	}
	select {
	case <-w.done:
		return nil
	case <-ctx.Done():
		return errdefs.Wrap(errdefs.Deadline, context.Cause(ctx), "worker %s is still being stopped", w.id)
	}
}

// Leave implements driver.Worker.
func (w *worker) Leave() {
	w.mu.Lock()
	first := !w.leaveRequested
	w.leaveRequested = true
	w.mu.Unlock()
	if first {
		close(w.leaving)
	}
	<-w.done
}

// Kill implements driver.Worker. A worker that hangs has diagnosisTime to say where.
func (w *worker) Kill(cause error) {
	if errdefs.ReasonOf(cause) == errdefs.WorkerHung {
		w.noteHang()
	}
	w.proc.kill(cause)
}

// Probe implements driver.Worker, by a ping that the lane's reader answers. It fails with
// ErrPaused for a process that is stopped or frozen, or was so during the ping. Such a process is
// ended by probe_timeout or by the shim.
func (w *worker) Probe(ctx context.Context) (time.Duration, error) {
	before, paused := w.proc.pauseState()
	if paused {
		return 0, driver.ErrPaused
	}
	w.RSS() // a crash reports the last sample
	busy, err := w.lane.Ping(ctx)
	if err == nil {
		return busy, nil
	}
	if after, _ := w.proc.pauseState(); after != before {
		return 0, driver.ErrPaused
	}
	return 0, err
}

// Frozen implements driver.Worker.
func (w *worker) Frozen() bool {
	_, paused := w.proc.pauseState()
	return paused
}

// RSS implements driver.Worker.
func (w *worker) RSS() uint64 {
	if isClosed(w.proc.exited) {
		return 0
	}
	rss := proc.ResidentBytes(w.desc.Process.PID)
	if rss > 0 {
		w.memory.Store(rss)
	}
	return rss
}

// Devices implements driver.Worker.
func (w *worker) Devices() []string { return w.gpus }

// run carries the worker from its first call to its reaped process: it ends when
// the process ends, and makes the process end when the lane does, or on Stop.
func (w *worker) run() {
	release := workerdir.Hold(string(workerdir.PrivateOf(w.dir)))
	defer release()
	ctx, endLane := context.WithCancelCause(context.Background())
	var parts sync.WaitGroup
	parts.Go(func() { w.runLane(ctx) })
	parts.Go(func() { w.followLogLevel(ctx) })
	select {
	case <-w.proc.exited:
	case <-w.stopping:
		w.end(&parts)
	case <-w.leaving:
		w.leave(endLane, &parts)
		return
	case <-w.lane.Done():
		w.afterLane(&parts)
	}
	<-w.proc.exited
	w.finish(w.finalStacks())
	ended := time.Now()
	close(w.done) // callers need not wait for the rest
	w.awaitLastResults()
	endLane(w.Err())
	parts.Go(w.plugin.Kill) // the process is gone: this closes what go-plugin holds
	parts.Wait()
	w.reportCrash(ended)
	_ = workerdir.Remove(w.dir) // nothing needs the sockets, stacks and work/ of a dead process
	w.observer.WorkerEnded(w.pool, w.id)
}

// awaitLastResults gives the lane of a dead worker time to read the results of prefetched calls
// that are still in its socket. The lane ends by itself then, unless a child has the socket too.
func (w *worker) awaitLastResults() {
	if w.CanRevoke() {
		select {
		case <-w.lane.Done():
		case <-time.After(lastResultsTimeout):
		}
	}
}

// leave detaches from a worker that goes on. The lane and go-plugin's connection end, and
// go-plugin takes the process for ended. The worker's folder stays.
func (w *worker) leave(endLane context.CancelCauseFunc, parts *sync.WaitGroup) {
	w.proc.leave()
	endLane(errLeft)
	parts.Wait()
	_ = w.conn.Close() // nothing is under way on it
	close(w.done)
}

var errLeft = errors.New("the worker was handed over to another host")

func (w *worker) runLane(ctx context.Context) {
	if err := w.lane.Run(ctx); err != nil && ctx.Err() == nil {
		w.logger.Debug("the lane has ended", "err", err)
	}
}

// afterLane waits for the end of a process whose lane has ended. Usually the process is just about to
// be reaped. Otherwise it has broken the protocol and is killed after termTimeout.
func (w *worker) afterLane(parts *sync.WaitGroup) {
	select {
	case <-w.proc.exited:
	case <-w.stopping:
		w.end(parts)
	case <-time.After(termTimeout):
		w.proc.kill(w.lane.Err())
	}
}

// end sends Shutdown. If the process doesn't exit in time, end sends SIGTERM to its group, and then
// SIGKILL.
func (w *worker) end(parts *sync.WaitGroup) {
	w.proc.stopping.Store(true)
	parts.Go(w.plugin.Kill) // sends Shutdown
	if w.exitsWithin(w.stopTimeout) {
		return
	}
	w.logger.Warn("the worker doesn't stop; sending SIGTERM", "pid", w.desc.Process.PID, "stop_timeout", w.stopTimeout)
	w.proc.Signal(sigTerm)
	if w.exitsWithin(termTimeout) {
		return
	}
	w.logger.Warn("the worker doesn't stop; sending SIGKILL", "pid", w.desc.Process.PID)
	w.proc.Signal(sigKill)
}

func (w *worker) exitsWithin(d time.Duration) bool {
	select {
	case <-w.proc.exited:
		return true
	case <-time.After(d):
		return false
	}
}

// finish decides why the worker ended.
func (w *worker) finish(stacks []driver.Stack) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopRequested {
		return
	}
	w.err = w.crashError()
	if w.lastStacks == nil {
		w.lastStacks = stacks
	}
}

func (w *worker) crashError() error {
	exit, note := w.proc.exit, w.proc.note
	var e, why *errdefs.Error
	switch cause := w.proc.killError(); {
	case errors.As(cause, &why) && why.Reason == errdefs.WorkerHung:
		e = errdefs.Wrap(errdefs.WorkerHung, cause, "the worker was killed")
	case cause != nil:
		e = errdefs.Wrap(errdefs.WorkerCrashed, cause, "the worker was killed")
	case note != "":
		e = errdefs.New(errdefs.WorkerCrashed, "the worker's process ended: %s (%s)", exit, note)
	default:
		e = errdefs.New(errdefs.WorkerCrashed, "the worker's process ended: %s", exit)
	}
	e.Exit = &exit
	return e
}

// stopError is the error of a call that a stop has cut short.
func (w *worker) stopError() *errdefs.Error {
	if cause := w.proc.killError(); cause != nil {
		return errdefs.Wrap(errdefs.Draining, cause, "the worker was stopped")
	}
	return errdefs.New(errdefs.Draining, "the worker was stopped")
}

// explain replaces the lane's error by the process's end, which is known a moment later.
func (w *worker) explain(ctx context.Context, err error) error {
	var e *errdefs.Error
	if !errors.As(err, &e) || e.Reason != errdefs.WorkerCrashed {
		return err
	}
	if w.lane.Err() == nil { // The tool has passed on the crash of another worker.
		passed := *e
		passed.MayHaveRun = true
		return &passed
	}
	select {
	case <-w.done:
	case <-ctx.Done():
		return err
	}
	var why *errdefs.Error
	if !errors.As(w.Err(), &why) {
		why = w.stopError()
	}
	out := *why
	out.MayHaveRun = e.MayHaveRun
	return out.At(errdefs.Where{Worker: string(w.id)})
}
