package plugin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/go-plugin/runner"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/workerdir"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// outputLogTime is how long the logging of a dead worker's last output may delay its exit.
const outputLogTime = time.Second

// process is one worker's process, leader of its own group, and go-plugin's runner. It is
// started once. exited tells every waiter of its end.
type process struct {
	id           driver.WorkerID
	cmd          *exec.Cmd // says what to start; only the spawner starts it
	token        string
	base         ledger.Record          // its pool, fingerprint and folder
	private      workerdir.Private      // empty if it has none, or another host has started it
	forkserver   *forkserver            // what it's forked from; nil if it's executed
	isForkserver bool                   // it's a forkserver itself
	takeLine     func(line string) bool // takes a forkserver's line; returns false for another program's line
	log          *workerLog
	l            *Launcher

	limits  shim.Limits     // the limits that its pool asks for
	sandbox *sandbox.Policy // nil if its pool has none
	foreign bool            // it was another host's, and isn't left to the next host

	output       *outputQueue  // what it printed and isn't logged yet; closed with the process
	outputLogged chan struct{} // closed when all that it printed is in the log
	handshakeOut *oneLine      // what go-plugin reads: the handshake

	stopping atomic.Bool // it was asked to end, and has its time for that

	left   chan struct{} // closed when the process is left to the next host
	exited chan struct{} // closed when it's reaped and what it printed is read
	exit   errdefs.Exit  // valid after exited
	note   string        // what else is known of the exit; valid after exited

	mu          sync.Mutex // guards the fields below
	child       child      // nil before it's forked
	killedEarly bool       // it was killed before the fork
	handshake   *handshake // what it said about itself; nil until it has said something usable
	startErr    error      // a handshake that can't be used
	killCause   error      // why the host killed it
	hungTimer   *time.Timer
	frozen      bool   // by the end of the host's lease
	isStopped   bool   // by a signal that isn't ours
	pauses      uint64 // how often it was frozen or stopped
}

var _ runner.Runner = (*process)(nil)

func newProcess(id driver.WorkerID, cmd *exec.Cmd, log *workerLog, l *Launcher) *process {
	return &process{
		id: id, cmd: cmd, token: newToken(l.cfg.Instance), log: log, l: l, handshakeOut: newOneLine(),
		output: newOutputQueue(), outputLogged: make(chan struct{}), left: make(chan struct{}), exited: make(chan struct{}),
	}
}

// Start forks the worker. It implements runner.Runner.
func (p *process) Start(ctx context.Context) error {
	if err := p.l.records.intend(p.record()); err != nil {
		return err
	}
	p.l.step("intended")
	p.logOutput()
	c, err := p.l.spawner.start(ctx, p)
	if err != nil {
		p.output.close()
		return errors.Join(explainSize(err, p.cmd.Env), p.l.records.erase(p.id))
	}
	p.l.step("forked")
	p.setChild(c)
	if c.identity().PID < 0 {
		return nil // it has ended and was reaped already: there is no process to record
	}
	if err := p.l.records.identify(p.record()); err != nil {
		p.failStart(err) // no process may run without a record
		return err
	}
	p.l.step("identified")
	return nil
}

// noteFrozen records that the end of the lease has stopped the process, or that it goes on. A
// frozen process doesn't count as hung, because the shim ends it after StopAfter.
func (p *process) noteFrozen(frozen bool) {
	p.mu.Lock()
	p.frozen = frozen
	p.watchStop()
	what := "the worker goes on: the host has a lease again"
	if frozen {
		p.pauses++
		what = "the worker is frozen: the host's lease has ended"
	}
	p.mu.Unlock()
	p.logAsync(hclog.Warn, what)
}

// logAsync logs on a goroutine of its own. Its callers run on the goroutine that serves every
// process, which must not wait for a log.
func (p *process) logAsync(level hclog.Level, what string, args ...any) {
	p.l.wg.Go(func() { p.log.logger.Log(level, what, args...) })
}

// reportLimits logs which of the process's limits are enforced.
func (p *process) reportLimits(all []shim.Limit) {
	if len(all) > 0 {
		p.l.wg.Go(func() { p.l.limits.log(p.log.logger, p.base.Pool, all) })
	}
}

// setChild stores the child that the spawner has made. It kills the child if Signal was asked for
// SIGKILL before, as happens when the process's output has already failed the start.
func (p *process) setChild(c child) {
	p.mu.Lock()
	p.child = c
	doomed := p.killedEarly
	p.mu.Unlock()
	if sender, ok := c.(childOfShim); ok {
		p.output.confirmTo(sender.Logged)
	}
	if doomed {
		c.kill()
	}
}

// logOutput logs what the process prints, until output is closed.
func (p *process) logOutput() {
	p.log.onLine = p.output.noteLine
	out := &lineCutter{fn: p.stdoutLine()}
	diagnostics := &lineCutter{fn: p.log.line}
	p.l.wg.Go(func() {
		defer close(p.outputLogged)
		defer p.handshakeOut.end()
		defer p.log.close()
		for pieces := p.output.take(); len(pieces) > 0; pieces = p.output.take() {
			for i, piece := range pieces {
				p.logPiece(piece, out, diagnostics)
				last := i == len(pieces)-1
				p.output.confirm(piece.open, last)
			}
		}
		out.Close()
		diagnostics.Close()
		if p.log.output != nil {
			p.log.output.Close()
		}
	})
}

func (p *process) logPiece(piece outputPiece, out, diagnostics *lineCutter) {
	switch {
	case piece.missing > 0: // what comes next belongs to other lines
		out.Close()
		diagnostics.Close()
		p.log.gap(piece.missing)
	case !p.log.allowance.take(len(piece.data), p.log):
	case piece.stream == stdoutStream:
		_, _ = out.Write(piece.data) // a lineCutter never fails
	default:
		_, _ = diagnostics.Write(piece.data) // a lineCutter never fails
		if p.log.output != nil {
			_, _ = p.log.output.Write(piece.data) // a toolOutput never fails
		}
	}
}

// stdioWriter takes what a worker sends over go-plugin's stdio service. A worker in Go, which
// go-plugin's own server serves, sends everything that it prints there.
type stdioWriter struct{ p *process }

func (h stdioWriter) Write(data []byte) (int, error) {
	h.p.output.putOrWait(stderrStream, data)
	return len(data), nil
}

// stdoutLine returns the function for lines of standard output. It passes the first handshake
// to go-plugin and logs the rest. A reattached worker has had its handshake.
func (p *process) stdoutLine() func(line []byte, cut bool) {
	if p.isForkserver {
		return p.forkserverLine
	}
	seen := p.handshake != nil
	return func(line []byte, cut bool) {
		if seen || !isHandshake(string(line)) {
			p.log.stdoutLine(line, cut)
			return
		}
		seen = true
		p.passHandshake(string(line))
	}
}

func (p *process) forkserverLine(line []byte, cut bool) {
	if !p.takeLine(string(line)) {
		p.log.stdoutLine(line, cut)
	}
}

// passHandshake gives go-plugin the handshake and then EOF. Later lines go to the log.
func (p *process) passHandshake(line string) {
	h, err := parseHandshake(line)
	switch {
	case err != nil:
		p.failStart(fmt.Errorf("handshake %q: %w", clean(line, maxValue), err))
	case h.core != coreVersion || h.app != protocolVersion:
		p.failStart(errdefs.New(errdefs.VersionMismatch, "the worker speaks go-plugin %d and protocol %d; the host speaks %d and %d",
			h.core, h.app, coreVersion, protocolVersion))
	default:
		p.mu.Lock()
		p.handshake = &h
		p.mu.Unlock()
		p.handshakeOut.put(h.String())
	}
	p.handshakeOut.end()
}

func (p *process) failStart(why error) {
	p.mu.Lock()
	p.startErr = why
	p.mu.Unlock()
	p.Signal(sigKill)
}

// ended is called once the process is reaped and all of its output was delivered.
func (p *process) ended(exit errdefs.Exit, note string) {
	p.noteContinued()
	p.output.close()
	p.l.wg.Go(func() {
		p.awaitOutput()
		p.exit, p.note = exit, note
		p.exit.Stderr = p.log.last()
		unexplainedFailure := note == "" && exit.Code != 0
		if unexplainedFailure && p.limits.Memory+p.limits.GroupMemory > 0 && p.log.ranOutOfMemory() {
			p.note = "it seems to have run out of the memory that its limit allows"
		}
		if err := p.l.records.erase(p.id); err != nil {
			p.log.logger.Warn("the worker's record stays in the ledger", "err", err)
		}
		p.l.gpus.release(p.id)
		if p.foreign {
			_ = workerdir.Remove(p.base.Dir) // worker.run doesn't remove the folder of a worker that was left
		}
		close(p.exited)
	})
}

func (p *process) awaitOutput() {
	select {
	case <-p.outputLogged:
	case <-time.After(outputLogTime):
	}
}

// record is what the ledger and the shim should know of the process by now.
func (p *process) record() ledger.Record {
	rec := p.base
	rec.Worker, rec.Token = p.id, p.token
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.child != nil {
		rec.Process = ledger.Identity{Process: p.child.identity(), Boot: proc.BootID()}
	}
	if h := p.handshake; h != nil {
		rec.Reattach = ledger.Reattach{Network: h.network, Address: h.addr, ProtocolVersion: h.core, AppVersion: h.app}
	}
	return rec
}

// forkedChild returns the spawner's side of the process, or nil before the fork.
func (p *process) forkedChild() child {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.child
}

// setNote stores a note for a later host with the shim. It fails when the shim is gone, in which case
// the process is gone too.
func (p *process) setNote(text string) error {
	if keeper, ok := p.forkedChild().(childOfShim); ok {
		return keeper.SetNote(text)
	}
	return nil
}

// mark returns the process's mark in the shim's page. It reports false if there is no shim.
func (p *process) mark() (shim.Mark, bool) {
	marked, ok := p.forkedChild().(childOfShim)
	if !ok {
		return shim.Mark{}, false
	}
	return marked.Mark(), true
}

// leave detaches from a process that goes on without this host.
func (p *process) leave() {
	close(p.left)
	p.noteContinued()
	p.output.close()
}

// noteStopped records that a signal from outside has stopped the process. It's killed as hung
// after ProbeTimeout, unless it was left to the next host. The process's parent learns of the stop by
// SIGCHLD, so no probe is needed. A probe would also fail during a long C call.
func (p *process) noteStopped() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isStopped = true
	p.pauses++
	p.watchStop()
}

func (p *process) noteContinued() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isStopped = false
	p.watchStop()
}

// watchStop begins to wait for a stopped process to go on, or ends the wait. A frozen process can't
// go on, and may still be stopped when it's thawed. The caller holds mu.
func (p *process) watchStop() {
	if p.hungTimer != nil {
		p.hungTimer.Stop()
	}
	if !p.isStopped || p.frozen || isClosed(p.left) {
		return
	}
	bound := p.l.cfg.ProbeTimeout
	p.hungTimer = time.AfterFunc(bound, func() {
		p.kill(errdefs.New(errdefs.WorkerHung, "a signal stopped the worker, and it wasn't resumed within %s", bound))
	})
}

// pauseState reports whether the process is stopped or frozen, and how often it has been.
func (p *process) pauseState() (times uint64, now bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.pauses, p.frozen || p.isStopped
}

// Signal sends a signal to the process's group, and SIGKILL to all that descends
// from it, unless it has ended.
func (p *process) Signal(sig signal) {
	p.mu.Lock()
	c := p.child
	if c == nil && sig == sigKill {
		p.killedEarly = true
	}
	p.mu.Unlock()
	switch {
	case c == nil: // not forked yet, or never
	case sig == sigKill:
		c.kill()
	default:
		c.signal(sig)
	}
}

// kill ends the process for a cause. Only the first cause is kept.
func (p *process) kill(cause error) {
	p.mu.Lock()
	if p.killCause == nil {
		p.killCause = cause
	}
	p.mu.Unlock()
	p.Signal(sigKill)
}

func (p *process) killError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.killCause
}

func (p *process) startError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.startErr
}

// identity returns the process's pid and start time, which are zero before it was started.
func (p *process) identity() driver.Process {
	if c := p.forkedChild(); c != nil {
		return c.identity()
	}
	return driver.Process{}
}

// Wait implements runner.AttachedRunner.
func (p *process) Wait(ctx context.Context) error {
	select {
	case <-p.exited:
		return nil
	case <-p.left:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Kill implements runner.AttachedRunner. It sends SIGKILL and doesn't wait. go-plugin calls Kill 2 s
// after it has asked a process to end. A process that is being stopped has the time that its pool
// gives it.
func (p *process) Kill(context.Context) error {
	if !isClosed(p.left) && !p.stopping.Load() {
		p.Signal(sigKill)
	}
	return nil
}

// Stdout implements runner.Runner. The reader gives the handshake and nothing else.
func (p *process) Stdout() io.ReadCloser { return io.NopCloser(p.handshakeOut) }

// Stderr implements runner.Runner. The reader is empty, since logOutput handles standard error.
func (p *process) Stderr() io.ReadCloser { return io.NopCloser(eof{}) }

// Diagnose implements runner.Runner.
func (p *process) Diagnose(context.Context) string { return "" }

// Name implements runner.Runner.
func (p *process) Name() string { return p.cmd.Path }

// ID implements runner.AttachedRunner.
func (p *process) ID() string {
	if pid := p.identity().PID; pid != 0 {
		return strconv.Itoa(pid)
	}
	return ""
}

// PluginToHost implements runner.AddrTranslator. Host and worker see the same files.
func (p *process) PluginToHost(network, addr string) (string, string, error) {
	return network, addr, nil
}

// HostToPlugin implements runner.AddrTranslator.
func (p *process) HostToPlugin(network, addr string) (string, string, error) {
	return network, addr, nil
}

type eof struct{}

func (eof) Read([]byte) (int, error) { return 0, io.EOF }
