package plugin

import (
	"context"
	"errors"
	"math"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// forkserverPrefix begins the id of a forkserver. No pool's name begins with it.
	forkserverPrefix = "forkserver@"
	// forkserverVariable makes the SDK run as a forkserver. It holds the descriptor of the
	// shim's socket.
	forkserverVariable = "SNAKEPIT_WORKER_FORKSERVER"
	forkserverFD       = "3"
)

// The messages of a forkserver on standard output: that it imports the adapter, and then the
// result.
const (
	messagePrefix    = "snakepit-forkserver|1|"
	messageImporting = "importing"
	messageReady     = "ready"
	messageFailed    = "failed" // the forked worker's Describe tells why
	messageUnfit     = "unfit|" // the reason follows it
)

// maxReason bounds the logged reason why a forkserver is unfit.
const maxReason = 1000

// forkserver is a process that has imported an adapter, for workers to be forked from. It's the
// adapter's own command with forkserverVariable in its environment, and has a token, a record, a
// log and a cgroup like a worker's. The first launch of a pool starts it, and the launches that
// come meanwhile wait for it, each within its own timeout. What it says or does decides:
//
//   - "ready": workers are forked from it.
//   - "failed", the import raised: a worker is forked all the same, and its Describe fails with
//     the exception, as an executed worker's would. The next start imports anew.
//   - "unfit", for threads, an open GPU, CUDA in use, gRPC objects, connections, shared files or an
//     overwritten environment: one error in the log, and the pool's workers are executed until the
//     command changes or the pool is reloaded.
//   - It ends before it says "importing": this command is no forkserver, and counts as unfit.
//   - It ends during the import: start_failed, with its exit and last lines.
//   - It dies later, or doesn't fork within 5 s: that worker is executed, with an error in the log, and
//     another forkserver started. The workers forked before go on.
//   - A worker forked from it doesn't start: it's discarded, since the adapter may have changed.
//
// It's killed at a reload (a higher generation), when the command changes, when the pool's
// workers are executed from now on, and at the launcher's end. After its host's death it stays
// with the shim for the grace, and the next host ends it and starts its own.
type forkserver struct {
	owner       *forkservers
	spec        driver.Spec // of the worker whose launch started the forkserver
	fingerprint string      // what its workers have in common
	proc        *process
	begun       time.Time

	messages  chan string   // what it says, without the prefix; at most two lines
	decided   chan struct{} // closed when it's known whether workers can be forked from it
	unfit     string        // why workers have to be executed; valid after decided
	err       error         // why no worker can start; valid after decided
	discarded chan struct{} // closed by discard
	once      sync.Once     // guards the closing of discarded
	gone      chan struct{} // closed when run has returned
}

func newForkserver(of *forkservers, spec driver.Spec, same string) *forkserver {
	id := driver.WorkerID(forkserverPrefix + spec.Pool + "-" + randomHex(4))
	f := &forkserver{
		owner: of, spec: spec, fingerprint: same, begun: time.Now(), messages: make(chan string, 2),
		decided: make(chan struct{}), discarded: make(chan struct{}), gone: make(chan struct{}),
	}
	cmd := exec.Command(spec.Command.Path, spec.Command.Args...) //nolint:noctx,gosec // it outlives the launch; the command is the operator's
	cmd.Dir = spec.Command.Dir
	f.proc = newProcess(id, cmd, of.l.workerLog(id), of.l) // its own token also marks a child that hasn't got one yet
	f.proc.base = ledger.Record{Pool: spec.Pool, Fingerprint: adaptercode.Digest(spec)}
	f.proc.isForkserver = true
	f.proc.takeLine = f.takeLine
	return f
}

// discard ends the forkserver, without waiting. Workers that were forked from it go on.
func (f *forkserver) discard() { f.once.Do(func() { close(f.discarded) }) }

// forkFailed discards a forkserver that couldn't fork, and starts another for the next worker.
func (f *forkserver) forkFailed(err error) {
	if isClosed(f.discarded) {
		return
	}
	f.logger().Error("a worker is executed, since it couldn't be forked; another forkserver is started", "err", err)
	f.discard()
	f.owner.current(f.spec)
}

func (f *forkserver) logger() hclog.Logger { return f.proc.log.logger }

// usable reports whether the next worker can use it. It may still be importing. A forkserver that
// is unfit counts as usable, so that it isn't started again.
func (f *forkserver) usable() bool {
	if isClosed(f.decided) {
		if f.unfit != "" {
			return true
		}
		if f.err != nil || isClosed(f.proc.exited) {
			return false
		}
	}
	return !isClosed(f.discarded) && !isClosed(f.gone)
}

// run starts the process, waits for the import, and ends when the process does or is
// discarded.
func (f *forkserver) run() {
	defer close(f.gone)
	ctx, cancel := driver.WithStartTimeout(context.Background(), f.spec.Timeout)
	defer cancel()
	dir, err := f.start(ctx)
	if err == nil {
		f.unfit, err = f.await(ctx)
	}
	if ctx.Err() != nil {
		f.proc.endStart(ctx)
	}
	f.err = f.explain(ctx, err)
	f.report()
	close(f.decided)
	if f.err == nil && f.unfit == "" {
		f.watch()
	}
	f.end()
	if dir != "" {
		_ = workerdir.Remove(dir) // it's empty, or nearly
	}
}

func (f *forkserver) start(ctx context.Context) (dir string, err error) {
	f.proc.sandbox, err = f.owner.l.policyOf(f.spec)
	if err != nil {
		return "", err
	}
	dir, err = f.owner.l.workerDir()
	if err != nil {
		return "", err
	}
	f.proc.base.Dir = dir
	f.proc.cmd.Dir, err = workingFolder(f.proc.cmd.Dir, dir)
	if err != nil {
		return dir, err
	}
	f.proc.cmd.Env = append(f.proc.environ(f.spec), forkserverVariable+"="+forkserverFD)
	return dir, f.proc.Start(ctx)
}

// takeLine takes a line of standard output, and reports whether it's a forkserver's message.
func (f *forkserver) takeLine(line string) bool {
	word, ok := strings.CutPrefix(line, messagePrefix)
	if ok {
		select {
		case f.messages <- word:
		default: // the channel is full, and the line is dropped
		}
	}
	return ok
}

var (
	errReplaced      = errors.New("the forkserver is being replaced")
	errNotForkserver = errors.New("its command isn't a forkserver (only the Python SDK can fork workers); if the workers start all the same, set start to exec")
)

// await waits until the adapter is imported. A command that ends before it says "importing"
// isn't a forkserver; executing it shows why.
func (f *forkserver) await(ctx context.Context) (unfit string, err error) {
	begun := false
	for {
		select {
		case word := <-f.messages:
			switch word {
			case messageImporting:
				begun = true
			case messageReady, messageFailed:
				return "", nil
			default:
				return clean(strings.TrimPrefix(word, messageUnfit), maxReason), nil
			}
		case <-f.discarded:
			return "", errReplaced
		case <-ctx.Done():
			return "", ctx.Err()
		case <-f.proc.exited:
			if !begun && len(f.messages) == 0 {
				return errNotForkserver.Error(), nil
			}
			if len(f.messages) == 0 {
				return "", errExited
			}
		}
	}
}

// explain turns the error of the forkserver's start into the error of a launch.
func (f *forkserver) explain(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, errReplaced) {
		return err
	}
	s := &startup{l: f.owner.l, spec: f.spec, proc: f.proc}
	byItself := errors.Is(err, errExited)
	return s.explain(ctx, err, byItself)
}

func (f *forkserver) report() {
	switch {
	case f.unfit != "" && f.err == nil:
		f.reportFallback()
	case f.err == nil:
		f.logger().Debug("a forkserver has imported the adapter", "pid", f.proc.identity().PID)
	}
}

// watch waits until the forkserver has died or is discarded.
func (f *forkserver) watch() {
	select {
	case <-f.discarded:
	case <-f.proc.exited:
		if !isClosed(f.discarded) {
			f.logger().Warn("a forkserver has died; the next worker's start replaces it", "exit", f.proc.exit.String())
		}
	}
}

// end kills the forkserver's process, if it has been started.
func (f *forkserver) end() {
	f.discard()
	f.proc.Signal(sigKill)
	if f.proc.identity().PID == 0 {
		return
	}
	select {
	case <-f.proc.exited:
	case <-time.After(discardTimeout): // the process is in state D, and can't be killed now
		f.logger().Error("a forkserver can't be killed", "pid", f.proc.identity().PID)
		f.proc.leave()
	}
}

// forkservers holds one forkserver for each pool. A pool keeps its forkserver until its command
// changes or it's reloaded.
type forkservers struct {
	l               *Launcher
	warnUnsupported sync.Once // says that nothing is forked on this system

	mu     sync.Mutex // guards the fields below
	pool   map[string]*forkserver
	closed bool // no forkserver is started any more
}

// find returns the forkserver for a worker once it has imported the adapter. Otherwise it returns
// why the worker is to be executed, or an error if the worker can't start.
func (fs *forkservers) find(ctx context.Context, spec driver.Spec) (found *forkserver, unfit string, err error) {
	if !fs.supported() {
		return nil, "only Linux forks workers; set start to exec", nil
	}
	for {
		f := fs.current(spec)
		if f == nil {
			return nil, "", errStopped()
		}
		select {
		case <-f.decided:
		case <-ctx.Done():
			return nil, "", f.lateError(ctx)
		}
		switch {
		case errors.Is(f.err, errReplaced):
			continue
		case f.err != nil:
			return nil, "", copyError(f.err)
		case f.unfit != "":
			return nil, f.unfit, nil
		}
		return f, "", nil
	}
}

// lateError is the error of a launch whose time is up before the import is over. The time of the
// forkserver that this launch has started is up at the same moment, and then the forkserver's own
// error says more.
func (f *forkserver) lateError(ctx context.Context) error {
	timedOut := errors.Is(ctx.Err(), context.DeadlineExceeded)
	ownTimeIsNearlyUp := time.Since(f.begun) >= f.spec.Timeout-stackTime
	if timedOut && ownTimeIsNearlyUp {
		select {
		case <-f.decided:
			if f.err != nil && !errors.Is(f.err, errReplaced) {
				return copyError(f.err)
			}
		case <-time.After(2 * stackTime):
		}
	}
	return f.explain(ctx, ctx.Err())
}

// copyError copies an error that several launches share, since each adds its own worker to it.
func copyError(err error) error {
	var e *errdefs.Error
	if !errors.As(err, &e) {
		return err
	}
	own := *e
	return &own
}

// supported reports whether this system's spawner can fork from a forkserver. It warns once
// when it can't.
func (fs *forkservers) supported() bool {
	_, ok := fs.l.spawner.(interface{ forks() })
	if !ok {
		fs.warnUnsupported.Do(func() {
			fs.l.cfg.Logger.Error("workers can't be forked on this system; they are executed, as with start: exec")
		})
	}
	return ok
}

// current returns the pool's forkserver, and starts a new forkserver if the pool has none that is
// usable. It returns nil if the launcher is closed.
func (fs *forkservers) current(spec driver.Spec) *forkserver {
	same := adaptercode.Digest(spec)
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if fs.closed {
		return nil
	}
	f := fs.pool[spec.Pool]
	if f != nil {
		upToDate := f.fingerprint == same && f.spec.Generation >= spec.Generation
		if upToDate && f.usable() {
			return f
		}
		f.discard()
	}
	f = newForkserver(fs, spec, same)
	fs.pool[spec.Pool] = f
	fs.l.wg.Go(f.run)
	return f
}

// discardOf discards the forkserver of a pool whose workers are executed from now on.
func (fs *forkservers) discardOf(spec driver.Spec) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if f := fs.pool[spec.Pool]; f != nil && f.spec.Generation <= spec.Generation {
		f.discard()
		delete(fs.pool, spec.Pool)
	}
}

// ReleasePool implements driver.Launcher. It ends the pool's forkserver.
func (l *Launcher) ReleasePool(pool string) {
	l.forkservers.discardOf(driver.Spec{Pool: pool, Generation: math.MaxUint64})
}

// close discards all forkservers and returns them. No forkserver is started afterwards.
func (fs *forkservers) close() []*forkserver {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	fs.closed = true
	var all []*forkserver
	for _, f := range fs.pool {
		f.discard()
		all = append(all, f)
	}
	clear(fs.pool)
	return all
}

// isForkserver reports whether an id is a forkserver's and not a worker's.
func isForkserver(id driver.WorkerID) bool { return strings.HasPrefix(string(id), forkserverPrefix) }
