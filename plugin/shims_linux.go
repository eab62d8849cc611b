package plugin

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// shims forks workers through a shim. It starts a shim, and another when that shim dies.
type shims struct {
	cfg      shim.Config
	logger   hclog.Logger
	observer Observer
	errorLog string // the file for what guard and shim complain about; empty if there's no such file

	watches   sync.WaitGroup // one for each client, until it has ended
	openToken chan struct{}  // holds a token; open takes it, so that one pair is started at a time

	mu        sync.Mutex     // guards the fields below
	client    *shim.Client   // its shim forks new workers
	live      []*shim.Client // client, and the clients of shims that an earlier or another host has left
	undecided []*shim.Client // clients of another host's shims, whose fate isn't decided yet
	deadline  int64          // of the lease
	closed    bool           // no pair is started any more
}

// newSpawner doesn't use the WaitGroup of the workers' goroutines, because the pairs of guard and
// shim have their own, shims.watches.
func newSpawner(cfg Config, _ *sync.WaitGroup) spawner { return newShims(cfg) }

func newShims(cfg Config) *shims {
	s := &shims{
		cfg: shim.Config{
			Dir: cfg.Dir, Instance: cfg.Instance, Isolated: cfg.Isolated,
			Settings: shim.Settings{Grace: cfg.OrphanGrace, StopAfter: cfg.StopAfter, Cgroups: !cfg.NoCgroups, Window: outputWindow},
		},
		logger: cfg.Logger.Named("shim"), observer: cfg.Observer, openToken: make(chan struct{}, 1),
	}
	if cfg.LogDir != "" {
		s.errorLog = filepath.Join(cfg.LogDir, "shim.log")
	}
	s.openToken <- struct{}{}
	return s
}

// run implements spawner.
func (s *shims) run(ctx context.Context) error {
	<-ctx.Done()
	for _, c := range s.close() {
		_ = c.End() // it may have ended, or been left
	}
	s.watches.Wait()
	if !shim.InUse(s.cfg.Dir) {
		_ = os.Remove(filepath.Join(s.cfg.Dir, shim.LockFile)) // there may be none
	}
	return nil
}

// close prevents new pairs and returns the clients of the live pairs.
func (s *shims) close() []*shim.Client {
	<-s.openToken // waits for an open under way; a later open finds closed set
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.openToken <- struct{}{}
	return slices.Concat(s.live, s.undecided)
}

func (s *shims) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.live)
}

// environ implements spawner: the shim watches over the worker.
func (s *shims) environ() []string { return []string{"SNAKEPIT_WORKER_GUARDED=1"} }

// start implements spawner.
func (s *shims) start(ctx context.Context, p *process) (child, error) {
	c, err := s.open(ctx)
	if err != nil {
		return nil, err
	}
	ch, err := spawn(c, p)
	if errors.Is(err, shim.ErrGone) {
		return nil, errdefs.Wrap(errdefs.StartFailed, err, "the shim, which is the workers' parent process, died during the start")
	}
	if err != nil {
		return nil, err
	}
	p.reportLimits(ch.Limits())
	return shimChild{ch}, nil
}

// forks marks a spawner that can fork from a forkserver.
func (s *shims) forks() {}

// spawn has the process forked from its forkserver. The process is executed if the fork fails or it
// has no forkserver.
func spawn(c *shim.Client, p *process) (*shim.Child, error) {
	order := shim.Spawn{
		Worker: string(p.id), Token: p.token, Path: p.cmd.Path, Args: p.cmd.Args, Env: p.cmd.Env, Dir: p.cmd.Dir, Log: p.log.path,
		Limits: p.limits, Forks: p.isForkserver,
	}
	if p.forkserver != nil {
		order.From = string(p.forkserver.proc.id)
		ch, err := c.Spawn(order, shimSink{p})
		if err == nil || errors.Is(err, shim.ErrGone) {
			return ch, err
		}
		p.forkserver.forkFailed(err)
		p.noteFallback(err.Error() + "; `snakepit reload` tries again")
		order.From = ""
	}
	return c.Spawn(order, shimSink{p})
}

// open returns the client of the live pair, and starts a pair when there is none.
func (s *shims) open(ctx context.Context) (*shim.Client, error) {
	select {
	case <-s.openToken:
		defer func() { s.openToken <- struct{}{} }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	s.mu.Lock()
	c, over := s.client, s.closed
	s.mu.Unlock()
	if over {
		return nil, errStopped()
	}
	if c != nil && !isClosed(c.Done()) {
		return c, nil
	}
	return s.startPair()
}

func (s *shims) startPair() (*shim.Client, error) {
	cfg := s.cfg
	if s.errorLog != "" {
		f, err := os.OpenFile(s.errorLog, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err == nil {
			defer func() { _ = f.Close() }() // the guard has its own descriptor
			cfg.Errors = f
		} else { // the workers start all the same: they matter more than this log
			s.logger.Warn("the shim's log can't be written", "path", s.errorLog, "error", err)
		}
	}
	s.mu.Lock()
	cfg.Deadline = s.deadline
	s.mu.Unlock()
	c, wait, err := shim.Start(cfg)
	if err != nil {
		return nil, s.startError(err)
	}
	s.addClient(c, wait, cfg.Deadline)
	return c, nil
}

func (s *shims) startError(err error) error {
	e := errdefs.Wrap(errdefs.StartFailed, err, "start the shim, the process that keeps the workers")
	e.Hint = "the shim runs this program's binary, so the initializer of one of its packages may have failed there: see `snakepit manual go-sdk`"
	if s.cfg.Isolated && os.Geteuid() != 0 { // the guard meets the refusal, and this process sees only its end
		e.Hint = "isolation: pidns needs root or CAP_SYS_ADMIN"
	}
	return e
}

// addClient makes c the client that forks, and watches it to its end. told is the deadline
// that its shim already has. A newer deadline is sent under the lock, so that it can't arrive after
// the next deadline.
func (s *shims) addClient(c *shim.Client, wait func() error, told int64) {
	s.mu.Lock()
	s.client = c
	s.live = append(s.live, c)
	if s.deadline != told {
		_ = c.SetLease(s.deadline) // it's only queued; a shim that is gone has no workers left
	}
	s.mu.Unlock()
	s.watches.Go(func() { s.watch(c, wait) })
}

// watch runs a client until its shim has ended or was left.
func (s *shims) watch(c *shim.Client, wait func() error) {
	err := c.Run()
	s.mu.Lock()
	isThisClient := func(other *shim.Client) bool { return other == c }
	s.live = slices.DeleteFunc(s.live, isThisClient)
	s.undecided = slices.DeleteFunc(s.undecided, isThisClient)
	s.mu.Unlock()
	switch {
	case err != nil && c.Adopted():
		s.logger.Error("guard or shim of another host died, and the workers that were adopted with them", "err", err)
	case err != nil:
		s.logger.Error("guard or shim died, and the workers with them; the next start brings a new pair", "err", err)
	}
	if err != nil {
		s.observer.ShimDied(err)
	}
	if c.Detached() {
		reapLeftGuard(wait)
		return
	}
	_ = os.Remove(c.Socket()) // it may be gone
	if err := wait(); err != nil {
		s.logger.Debug("the guard", "err", err) // it was killed, say; it's reaped
	}
}

// guardTime is how long the guard of a shim that has ended may take to follow.
const guardTime = 2 * time.Second

// awaitGuard waits for the end of a guard that isn't our child. The guard's folder may hold another
// pair by now, so the folder's lock doesn't show that end.
func awaitGuard(guard proc.ID) error {
	p, err := proc.Open(guard)
	if err != nil {
		return nil // it's gone
	}
	defer p.Close()
	if !p.Exited(guardTime) {
		return errors.New("the process hasn't exited in time")
	}
	return nil
}

// lease sets the deadline of the lease for the live pairs and for later pairs.
func (s *shims) lease(deadline int64) error {
	s.mu.Lock()
	s.deadline = deadline
	live := slices.Clone(s.live)
	s.mu.Unlock()
	for _, c := range live {
		if err := c.SetLease(deadline); err != nil && !errors.Is(err, shim.ErrGone) { // a shim that is gone has no workers left
			return err
		}
	}
	return nil
}

// leave implements spawner.
func (s *shims) leave(grace time.Duration) error {
	var errs []error
	for _, c := range s.close() {
		var err error
		if c.Adopted() {
			err = c.End()
		} else {
			err = c.Detach(grace)
		}
		if err != nil && !errors.Is(err, shim.ErrGone) { // a shim that is gone has no workers left
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// recover implements spawner: it attaches to the shims of the last host. A shim that another
// host has taken over is left to that host.
func (s *shims) recover(context.Context) (ours []foundProcess, theirs []ledger.Record, err error) {
	sockets, err := socketsIn(s.cfg.Dir)
	if err != nil {
		return nil, nil, err
	}
	for _, socket := range sockets {
		s.mu.Lock()
		settings := s.cfg.Settings
		settings.Deadline = s.deadline
		s.mu.Unlock()
		c, err := shim.Attach(socket, s.cfg.Instance, settings)
		var attached *shim.AttachedError
		switch {
		case errors.As(err, &attached) && attached.Heir:
			s.logger.Warn("workers of the last host belong to another host, which has adopted them", "process", attached.PID, "workers", len(attached.Kept))
			for _, k := range attached.Kept {
				theirs = append(theirs, recordOf(k.Worker, k.Token, k.Note))
			}
		case attached != nil:
			return nil, nil, errdefs.Wrap(errdefs.Exists, err, "the workers in %s belong to a live host", s.cfg.Dir)
		case err != nil:
			s.logger.Debug("no shim answers", "socket", socket, "err", err)
			_ = os.Remove(socket) // it may be gone by itself
		default:
			s.addClient(c, func() error { return awaitGuard(c.Guard()) }, settings.Deadline)
			ours = append(ours, foundBy(c, func() {})...)
		}
	}
	return ours, theirs, nil
}

func socketsIn(dir string) ([]string, error) { return filepath.Glob(filepath.Join(dir, "shim-*.sock")) }

// foundBy lists a shim's survivors. exited is called when each survivor ends, and must not block.
func foundBy(c *shim.Client, exited func()) []foundProcess {
	var all []foundProcess
	for _, ch := range c.Survivors() {
		rec := recordOf(ch.Worker(), ch.Token(), ch.Note())
		kept := shimChild{ch}
		all = append(all, foundProcess{
			rec: rec, id: kept.identity(), dead: ch.Dead, frozen: ch.Frozen(), incarnation: rec.Reattach.Incarnation,
			adopt: func(p *process) child {
				ch.Adopt(survivorSink{shimSink{p}, exited})
				return kept
			},
			end: func() {
				gone := goneSink{ch, make(chan struct{})}
				ch.Kill()
				ch.Adopt(gone)
				select {
				case <-gone.exited:
					exited()
				case <-time.After(discardTimeout): // state D: it can't be killed now
				}
			},
		})
	}
	return all
}

// survivorSink is the shimSink of a process that another host has started.
type survivorSink struct {
	shimSink

	exited func()
}

// Exited implements shim.Sink.
func (s survivorSink) Exited(e shim.Exit) {
	s.shimSink.Exited(e)
	s.exited()
}

// goneSink waits for the end of a process that isn't reattached.
type goneSink struct {
	child  *shim.Child
	exited chan struct{}
}

// Printed implements shim.Sink.
func (g goneSink) Printed(_ byte, data []byte) { g.child.Logged(len(data)) }

// Stopped implements shim.Sink.
func (goneSink) Stopped(bool) {}

// Frozen implements shim.Sink.
func (goneSink) Frozen(bool) {}

// Exited implements shim.Sink.
func (g goneSink) Exited(shim.Exit) { close(g.exited) }

// shimChild is a child process of the shim.
type shimChild struct{ *shim.Child }

var _ childOfShim = shimChild{}

func (c shimChild) identity() driver.Process {
	id := c.ID()
	return driver.Process{PID: id.PID, StartTime: id.Start}
}

func (c shimChild) signal(sig signal) { c.Signal(sig) }

func (c shimChild) kill() { c.Kill() }

// shimSink passes the shim's reports about a process on to that process.
type shimSink struct{ p *process }

// Printed implements shim.Sink.
func (s shimSink) Printed(stream byte, data []byte) { s.p.output.put(stream, data) }

// Dropped implements shim.DropSink.
func (s shimSink) Dropped(bytes int) { s.p.output.miss(bytes) }

// Stopped implements shim.Sink.
func (s shimSink) Stopped(stopped bool) {
	if stopped {
		s.p.noteStopped()
		return
	}
	s.p.noteContinued()
}

// Frozen implements shim.Sink.
func (s shimSink) Frozen(frozen bool) { s.p.noteFrozen(frozen) }

// Exited implements shim.Sink.
func (s shimSink) Exited(e shim.Exit) {
	if e.Left > 0 {
		s.p.logAsync(hclog.Info, "the worker left processes behind; they were killed", "processes", e.Left)
	}
	if e.Lost { // the guard may have died too, and then nothing ends the worker's descendants
		s.p.l.wg.Go(func() { sweepBelow(s.p.token) })
	}
	s.p.ended(exitOfShim(e))
}

func exitOfShim(e shim.Exit) (exit errdefs.Exit, note string) {
	status := syscall.WaitStatus(e.Status)
	switch {
	case e.Lost:
		return errdefs.Exit{Code: -1, Signal: unix.SignalName(unix.SIGKILL)}, "the process that kept it has died"
	case status.Signaled() && e.Over == shim.LimitMemory:
		return errdefs.Exit{Code: -1, Signal: unix.SignalName(status.Signal())}, "it went over its limit of memory"
	case status.Signaled() && e.OOM:
		return errdefs.Exit{Code: -1, Signal: unix.SignalName(status.Signal())}, "the system ran out of memory"
	case status.Signaled():
		return errdefs.Exit{Code: -1, Signal: unix.SignalName(status.Signal())}, ""
	}
	return errdefs.Exit{Code: status.ExitStatus()}, ""
}
