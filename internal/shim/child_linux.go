package shim

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// tokenVariable names a worker in its environment and in that of what it starts.
const tokenVariable = "SNAKEPIT_WORKER_TOKEN"

const (
	// filesPerWorker is how many descriptors the shim has for one worker: a pidfd, two pipes,
	// a log, a cgroup, and either a forkserver's socket or the connection to a worker that is being
	// forked.
	filesPerWorker = 6
	// filesInReserve is how many descriptors the shim keeps for itself: a fork, a look at the process
	// table, a kill and a host that connects must never fail for want of a descriptor.
	filesInReserve = 32 + maxGreeted
)

// child is one worker's process, leader of a session and group of its own.
type child struct {
	shim       *shim
	id         string
	token      string
	note       string // for the next host
	limits     []Limit
	pid        int
	pidfd      *handle
	slot       int
	mark       Mark
	cgroup     *cgroup
	forkSocket *forkSocket // of a forkserver; nil for any other worker

	flow    outputFlow
	pipes   []*os.File
	reading int // pipes that haven't ended
	exit    *event
	killed  bool // the shim has killed it
	stopped bool // by a signal that isn't ours

	frozen      bool
	byCgroup    bool             // frozen by its cgroup
	stoppedHere map[proc.ID]bool // the processes that the shim has sent SIGSTOP, where there is no cgroup
	stopAfter   *time.Timer

	logWritesBegun, logWritesEnded atomic.Int64 // the goroutines that read its pipes count them
}

// spawn forks a worker. It runs on the main thread: PDEATHSIG is tied to it.
func (s *shim) spawn(o *order) (*child, error) {
	c, err := s.newChild(o)
	if err != nil {
		return nil, err
	}
	if err := c.fork(o.spawn()); err != nil {
		c.release()
		return nil, err
	}
	s.workers[c.id] = c
	s.byPID[c.pid] = c
	return c, nil
}

// newChild makes a worker that has a slot and perhaps a cgroup, but no process yet.
func (s *shim) newChild(o *order) (*child, error) {
	switch {
	case o == nil || o.Worker == "" || len(o.Worker) > maxID || len(o.Args) == 0:
		return nil, errors.New("the request to start a worker lacks the worker's id or its command")
	case s.workers[o.Worker] != nil || s.forking[o.Worker] != nil:
		return nil, fmt.Errorf("a worker with the id %s is already running", o.Worker)
	}
	if err := s.roomForFiles(); err != nil {
		return nil, err
	}
	slot, err := s.takeSlot()
	if err != nil {
		return nil, err
	}
	c := &child{shim: s, id: o.Worker, token: o.Token, slot: slot, mark: s.page.at(slot)}
	s.setMark(c)
	c.flow.reset(s.settings.Window)
	if s.settings.Cgroups {
		c.cgroup = s.cgroups.open()
	}
	return c, nil
}

// release returns the slot and the cgroup of a worker that never got a process.
func (c *child) release() {
	c.cgroup.remove()
	c.shim.freeSlots = append(c.shim.freeSlots, c.slot)
}

// roomForFiles refuses a worker whose descriptors would use up the reserve.
func (s *shim) roomForFiles() error {
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &limit); err != nil {
		return fmt.Errorf("the limit of open files: %w", err)
	}
	live := len(s.workers) + len(s.forking)
	need := uint64(live+1)*filesPerWorker + filesInReserve
	if need > limit.Cur {
		return fmt.Errorf("%d workers are running, and the limit of %d open files leaves no room for more (raise it with ulimit -n): %w",
			live, limit.Cur, syscall.EMFILE)
	}
	return nil
}

// takeSlot returns a free place in the page of marks. A place is used again only after the
// host has taken back all marks of its last worker.
func (s *shim) takeSlot() (int, error) {
	for i, slot := range slices.Backward(s.freeSlots) {
		if !s.page.at(slot).marked() {
			s.freeSlots = append(s.freeSlots[:i], s.freeSlots[i+1:]...)
			return slot, nil
		}
	}
	if s.slotsUsed == Slots {
		return 0, fmt.Errorf("%d workers are running, which is the limit", Slots)
	}
	s.slotsUsed++
	return s.slotsUsed - 1, nil
}

// fork starts the process and the reading of what it prints.
func (c *child) fork(r Spawn) error {
	files, err := openStreams()
	if err != nil {
		return err
	}
	defer files.closeTheirs()
	given := files.given()
	if r.Forks {
		theirs, err := c.openForkSocket()
		if err != nil {
			files.closeOurs()
			return err
		}
		defer func() { _ = unix.Close(theirs) }() // the child has its own descriptor
		given = append(given, uintptr(theirs))
	}
	if err := c.exec(r, given); err != nil {
		files.closeOurs()
		c.forkSocket.close()
		return err
	}
	c.begin(files, r)
	return nil
}

// begin applies the limits of a new process and starts to read its output.
func (c *child) begin(files *streams, r Spawn) {
	preferForOOM(c.pid)
	c.limits = applyLimits(c.pid, c.cgroup, r.Limits)
	c.pipes = []*os.File{files.out, files.err}
	c.reading = len(c.pipes)
	c.shim.goroutines.Go(func() { c.read(Stdout, files.out, &LogFile{}) })
	log := &LogFile{Path: r.Log, Max: c.shim.settings.LogBytes} // The next host replaces the settings.
	c.shim.goroutines.Go(func() { c.read(Stderr, files.err, log) })
}

// streams are a process's first three descriptors, and the shim's ends of two of them.
type streams struct{ out, err, null, childOut, childErr *os.File }

func openStreams() (s *streams, err error) {
	s = &streams{}
	if s.null, err = os.Open(os.DevNull); err != nil {
		return nil, err
	}
	if s.out, s.childOut, err = os.Pipe(); err == nil {
		s.err, s.childErr, err = os.Pipe()
	}
	if err != nil {
		s.closeTheirs()
		s.closeOurs()
		return nil, err
	}
	return s, nil
}

func (s *streams) given() []uintptr {
	return []uintptr{s.null.Fd(), s.childOut.Fd(), s.childErr.Fd()}
}

// closeTheirs closes the process's ends. The process has its own descriptors by now, or was never
// started. Nothing was written.
func (s *streams) closeTheirs() { closeFiles(s.null, s.childOut, s.childErr) }

// closeOurs closes the shim's ends, when there is no process to read from.
func (s *streams) closeOurs() { closeFiles(s.out, s.err) }

func closeFiles(files ...*os.File) {
	for _, f := range files {
		if f != nil {
			_ = f.Close() // nothing was written
		}
	}
}

func (c *child) exec(r Spawn, files []uintptr) error {
	pidfd := -1
	attr := &syscall.ProcAttr{Dir: r.Dir, Env: r.Env, Files: files, Sys: &syscall.SysProcAttr{
		Setsid: true, Pdeathsig: unix.SIGKILL, PidFD: &pidfd,
	}}
	if c.cgroup != nil {
		attr.Sys.UseCgroupFD = true
		attr.Sys.CgroupFD = int(c.cgroup.handle.Fd())
	}
	pid, err := syscall.ForkExec(r.Path, r.Args, attr) //nolint:gosec // the command is the operator's
	if err != nil && c.cgroup != nil {                 // the cgroup may be the cause, so try without it
		c.cgroup.remove()
		c.cgroup = nil
		attr.Sys.UseCgroupFD = false
		pid, err = syscall.ForkExec(r.Path, r.Args, attr) //nolint:gosec // as above
	}
	if err != nil {
		return fmt.Errorf("exec %s: %w", r.Path, err)
	}
	if pidfd < 0 { // the kernel had no descriptor left, and the shim can't watch a worker without a pidfd
		_ = unix.Kill(pid, unix.SIGKILL) // our unreaped child
		return fmt.Errorf("exec %s: the kernel returned no pidfd for the process", r.Path)
	}
	c.pid, c.pidfd = pid, newHandle(pidfd)
	return nil
}

// preferForOOM makes the kernel kill a worker before its host when memory runs out. The
// worker's children inherit that.
func preferForOOM(pid int) {
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("500"), 0) // nothing depends on it, and the worker may be dead
}

// signal sends a signal to the worker's group. The leader is an unreaped child of the shim, so
// no other group can have its number. SIGCONT doesn't wake a worker that is frozen by SIGSTOP:
// it goes on when it's thawed.
func (c *child) signal(sig unix.Signal) {
	switch {
	case c.exit != nil:
	case sig == unix.SIGKILL:
		c.kill()
	case c.frozen && !c.byCgroup && sig == unix.SIGCONT:
		c.stoppedHere[c.process()] = true
		c.setStopped(false)
	default:
		_ = unix.Kill(-c.pid, sig) // the group may be empty
	}
}

// process identifies the worker's process. It's an unreaped child, so its pid is its own.
func (c *child) process() proc.ID {
	id, _ := proc.Identify(c.pid) // the process is there until the shim reaps it
	return id
}

// kill kills the worker and all that descends from it. Processes that are frozen by SIGSTOP
// are killed from the leaves up: the end of a leader would wake the groups that it orphans.
func (c *child) kill() {
	if c.exit != nil {
		return
	}
	c.killed = true
	if c.frozen && !c.byCgroup {
		c.killBelow()
	}
	c.cgroup.kill()
	_ = unix.Kill(-c.pid, unix.SIGKILL) // the group of our unreaped child
}

func (c *child) killBelow() {
	t, err := c.shim.readTable()
	if err != nil {
		_ = logError(err)
		return
	}
	below := t.below(c)
	for _, p := range slices.Backward(below) {
		proc.Kill(p.ID)
	}
}
