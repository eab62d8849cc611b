package plugin

import (
	"context"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// drainTime is how long the pipes of a dead worker are still read. A grandchild
// that holds them open can't make it longer.
const drainTime = 200 * time.Millisecond

// direct forks workers from this process, where there is no shim. The workers end with this process,
// which can't reach descendants that have left their worker's group. One thread forks, for as long as
// the host lives: PDEATHSIG is tied to the forking thread, not to the process (golang/go#27505).
type direct struct {
	wg       *sync.WaitGroup
	requests chan forkRequest
	stopped  chan struct{}

	awaitExit func(pid int) bool // the function awaitExit; a test replaces it to act like another system

	mu   sync.Mutex // guards live
	live map[*directChild]struct{}
}

type forkRequest struct {
	p    *process
	done chan forked
}

type forked struct {
	child *directChild
	err   error
}

func newDirect(wg *sync.WaitGroup) *direct {
	return &direct{wg: wg, requests: make(chan forkRequest), stopped: make(chan struct{}), awaitExit: awaitExit, live: map[*directChild]struct{}{}}
}

// run implements spawner. Its thread ends with ctx, and every process that the thread has
// forked ends with it (PDEATHSIG).
func (d *direct) run(ctx context.Context) error {
	d.wg.Go(func() { d.fork(ctx) })
	<-d.stopped // no worker is forked from here on
	d.mu.Lock()
	defer d.mu.Unlock()
	for c := range d.live {
		c.kill()
	}
	return nil
}

// recover implements spawner. There is nothing to find: workers without a shim end with their
// host.
func (d *direct) recover(context.Context) ([]foundProcess, []ledger.Record, error) {
	return nil, nil, nil
}

// takeOver implements spawner. As for recover, there is nothing to find.
func (d *direct) takeOver(context.Context, DeadHost) ([]foreignShim, error) { return nil, nil }

// leave implements spawner.
func (d *direct) leave(time.Duration) error { return errNoShim() }

// lease implements spawner.
func (d *direct) lease(int64) error { return errNoShim() }

func errNoShim() error {
	return errdefs.New(errdefs.InvalidConfig, "workers can't outlive their host on this system")
}

// environ implements spawner: the worker watches over its host itself.
func (d *direct) environ() []string { return nil }

func (d *direct) fork(ctx context.Context) {
	runtime.LockOSThread() // never unlocked: the thread must not run anything else
	defer close(d.stopped)
	for {
		select {
		case r := <-d.requests:
			c, err := d.begin(r.p)
			r.done <- forked{c, err}
		case <-ctx.Done():
			return
		}
	}
}

// start implements spawner.
func (d *direct) start(ctx context.Context, p *process) (child, error) {
	r := forkRequest{p: p, done: make(chan forked, 1)}
	select {
	case d.requests <- r:
		f := <-r.done
		return f.child, f.err
	case <-d.stopped:
		return nil, errStopped()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// begin starts the process and takes charge of it before the thread can end, so that every forked
// process is in direct.live.
func (d *direct) begin(p *process) (*directChild, error) {
	stdout, childOut, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	stderr, childErr, err := os.Pipe()
	if err != nil {
		closeAll(stdout, childOut)
		return nil, err
	}
	p.cmd.Stdin = nil
	p.cmd.Stdout, p.cmd.Stderr = childOut, childErr
	isolate(p.cmd)
	err = p.cmd.Start()
	closeAll(childOut, childErr)
	if err != nil {
		closeAll(stdout, stderr)
		return nil, err
	}
	limit(p.cmd.Process.Pid)
	p.reportLimits(shim.ApplyLimits(p.cmd.Process.Pid, p.limits))
	if p.log.path != "" {
		p.log.file = &shim.LogFile{Path: p.log.path}
	}
	c := &directChild{d: d, cmd: p.cmd, id: identify(p.cmd.Process.Pid), pipes: []*os.File{stdout, stderr}}
	d.mu.Lock()
	d.live[c] = struct{}{}
	d.mu.Unlock()
	c.reading.Go(func() { c.read(p, stdoutStream, stdout) })
	c.reading.Go(func() { c.read(p, stderrStream, stderr) })
	d.wg.Go(func() {
		exit := c.reap(p.output)
		p.ended(exit, "")
	})
	return c, nil
}

// directChild is a child of the host's own process.
type directChild struct {
	d       *direct
	cmd     *exec.Cmd
	id      driver.Process
	pipes   []*os.File
	reading sync.WaitGroup

	mu     sync.Mutex // guards reaped; held while a signal is sent, so that none goes to a pid that is free again
	reaped bool
}

func (c *directChild) identity() driver.Process { return c.id }

func (c *directChild) kill() { c.signal(sigKill) }

func (c *directChild) signal(sig signal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.reaped {
		signalGroup(c.id.PID, sig)
	}
}

// read passes on what the process prints.
func (c *directChild) read(p *process, stream byte, pipe *os.File) {
	buf := make([]byte, maxLine)
	for {
		n, err := pipe.Read(buf)
		p.output.putOrWait(stream, buf[:n])
		if err != nil {
			break
		}
	}
	proc.ReadRest(pipe, buf, func(data []byte) { p.output.putOrWait(stream, data) })
}

// reap waits for the leader's end, and reads what is left of the output.
func (c *directChild) reap(output *outputQueue) errdefs.Exit {
	state, err := c.reapGroup()
	output.widen()
	deadline := time.Now().Add(drainTime)
	for _, pipe := range c.pipes {
		_ = pipe.SetReadDeadline(deadline) // pipes take deadlines
	}
	c.reading.Wait()
	closeAll(c.pipes...)
	c.d.mu.Lock()
	delete(c.d.live, c)
	c.d.mu.Unlock()
	return exitOf(state, err)
}

// reapGroup waits for the leader's end, kills what is left of its group, and then reaps it.
// Until it's reaped, its pid can't be used again. Where the system can't wait without reaping,
// the group is killed right after the reap. No other group gets the group's number while it has
// members. If it has no members, the signal goes astray only if another group gets the number within
// microseconds.
func (c *directChild) reapGroup() (state *os.ProcessState, err error) {
	waited := c.d.awaitExit(c.id.PID)
	if !waited {
		state, err = c.cmd.Process.Wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reaped = true
	signalGroup(c.id.PID, sigKill)
	if waited {
		state, err = c.cmd.Process.Wait()
	}
	return state, err
}

func closeAll(files ...*os.File) {
	for _, f := range files {
		_ = f.Close() // a pipe has nothing to flush
	}
}

// identify returns the pid and start time of a process. Where the system has no start times, the pid
// alone identifies the process.
func identify(pid int) driver.Process {
	id, err := proc.Identify(pid)
	if err != nil {
		return driver.Process{PID: pid} // it has ended; it isn't reaped
	}
	return driver.Process{PID: id.PID, StartTime: id.Start}
}
