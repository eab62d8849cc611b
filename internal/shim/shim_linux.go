package shim

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

const (
	// drainTime is how long the pipes of a dead worker are still read. A process
	// that holds them open can't make it longer.
	drainTime = 200 * time.Millisecond
	// diskTime is how long one write to a dead worker's log may delay the report of its exit.
	diskTime = time.Second
	// endTime is how long the shim goes on killing at its end. A process that is still there
	// then is in state D; the guard waits for it.
	endTime = 5 * time.Second
	// helloTime is how long a new connection has for its hello.
	helloTime = 5 * time.Second
	// firstHelloTime is how long a new pair and its host wait for each other. Two programs are loaded
	// meanwhile, which takes long on a slow machine. The death of either side ends the wait at once.
	firstHelloTime = 2 * time.Minute
	// acceptPause is how long the shim waits after it couldn't take a connection.
	acceptPause = time.Second
)

// maxGreeted is how many connections may wait for their hello.
const maxGreeted = 16

// shim is the state of the process that is the parent of all workers. Its main goroutine owns
// all fields. The other goroutines only read and wait, and post functions to it.
type shim struct {
	tasks      chan func()
	goroutines sync.WaitGroup // the other goroutines; none is waited for, they end with the process
	unheard    chan *newConn  // the newest connections, which may not have sent their hello yet
	listener   *net.UnixListener
	guard      proc.ID // as the PID namespace around us numbers it
	page       *page   // the page of marks of the current host
	cgroups    *cgroups
	oom        oomWatch

	workers     map[string]*child
	forking     map[string]*pendingFork // workers that forkservers were asked for
	byPID       map[int]*child          // workers that aren't reaped
	descendants map[proc.ID]*child      // the worker that each process was seen below
	freeSlots   []int                   // the slots of the page that are free again
	slotsUsed   int                     // how many slots of the page have ever been used

	host       *link                // nil while no host is attached
	lastHost   *peer                // set while no host is attached; an adopter may follow only when this process is dead
	adopted    bool                 // the current or last host took over from a dead host
	outputHost atomic.Pointer[link] // a copy of host, for the goroutines that read the workers' output
	settings   Settings
	instance   string
	lease      *lease
	grace      *time.Timer // runs while there is no host; nil otherwise
	ending     bool
}

// runShim is the shim's main. It returns when nothing is left to keep.
func runShim() int {
	leaveWorkingFolder()
	debug.SetGCPercent(25) // keeps the process small
	if err := harden(); err != nil {
		return logError(err)
	}
	if err := ownProc(os.Args); err != nil {
		return logError(err)
	}
	s, err := newShim()
	if err != nil {
		return logError(err)
	}
	s.watchGuard()
	s.watchChildren()
	if err := s.takeFirstHost(); err != nil {
		return logError(err)
	}
	s.goroutines.Go(s.accept)
	for !s.ending {
		task := <-s.tasks
		task()
	}
	return 0
}

// ownProc mounts the process table of the shim's own PID namespace, where it's the first
// process.
func ownProc(args []string) error {
	if len(args) < 4 || args[3] != isolatedArg {
		return nil
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("proc", "/proc", "proc", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mount /proc: %w", err)
	}
	return nil
}

func newShim() (*shim, error) {
	f := os.NewFile(listenerFD, "listener")
	l, err := net.FileListener(f)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	_ = f.Close() // l has its own descriptor
	listener, ok := l.(*net.UnixListener)
	if !ok {
		return nil, fmt.Errorf("the listener is a %T, not a Unix socket", l)
	}
	unix.CloseOnExec(lockFD)
	s := &shim{
		tasks: make(chan func(), 64), unheard: make(chan *newConn, maxGreeted), listener: listener,
		workers: map[string]*child{}, forking: map[string]*pendingFork{}, byPID: map[int]*child{},
	}
	// From here on SO_PEERCRED names the shim to hosts that connect.
	if err := relisten(listener); err != nil {
		return nil, err
	}
	s.guard = guardArg(os.Args[1])
	s.oom.look()
	if s.page, err = firstPage(); err != nil {
		return nil, err
	}
	if s.lease, err = newLease(); err != nil {
		return nil, err
	}
	s.goroutines.Go(func() { s.lease.watch(func() { s.tasks <- s.leaseEnded }) })
	return s, nil
}

// guardArg reads the guard's identity from the name of its folder of cgroups.
func guardArg(name string) (guard proc.ID) {
	var ns uint64
	_, _ = fmt.Sscanf(name, "snakepit-%d-%d-%d", &ns, &guard.PID, &guard.Start) // the guard has written the name, so it's well-formed
	return guard
}

// firstPage makes the page that the shim uses until there is a host.
func firstPage() (*page, error) {
	p, fd, err := newPage()
	if err != nil {
		return nil, err
	}
	return p, unix.Close(fd)
}

// relisten makes SO_PEERCRED name the shim: until then it names the host, which listened
// first.
func relisten(l *net.UnixListener) error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var listenErr error
	err = raw.Control(func(fd uintptr) { listenErr = unix.Listen(int(fd), unix.SOMAXCONN) })
	if err != nil {
		return err
	}
	return listenErr
}

// watchGuard ends everything when the guard dies: after that nothing would clean up behind the
// shim.
func (s *shim) watchGuard() {
	lifeline := os.NewFile(lifelineFD, "lifeline")
	unix.CloseOnExec(lifelineFD)
	s.goroutines.Go(func() {
		_, _ = lifeline.Read(make([]byte, 1)) // it's never written to
		s.tasks <- s.end
	})
}

func (s *shim) watchChildren() {
	died := make(chan os.Signal, 1)
	signal.Notify(died, unix.SIGCHLD)
	s.goroutines.Go(func() {
		for range died {
			s.tasks <- s.reap
		}
	})
}

// takeFirstHost reads the hello of the host that started the pair.
func (s *shim) takeFirstHost() error {
	f := os.NewFile(connFD, "host")
	c, err := net.FileConn(f)
	if err != nil {
		return fmt.Errorf("the host's connection: %w", err)
	}
	_ = f.Close() // c has its own descriptor
	conn, ok := c.(*net.UnixConn)
	if !ok {
		return fmt.Errorf("the host's connection is a %T, not a Unix socket", c)
	}
	s.armGrace(firstHelloTime)
	s.goroutines.Go(func() {
		if !s.awaitHello(&newConn{conn: conn}, firstHelloTime) {
			s.tasks <- s.endIfUnused // it died before its hello
		}
	})
	return nil
}

func (s *shim) endIfUnused() {
	if s.host == nil && len(s.workers) == 0 {
		s.end()
	}
}

// accept takes later hosts.
func (s *shim) accept() {
	said := ""
	for {
		conn, err := s.listener.AcceptUnix()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil:
			if err.Error() != said {
				said = err.Error()
				_ = logError(err)
			}
			time.Sleep(acceptPause) // out of descriptors, say
			continue
		}
		s.receive(&newConn{conn: conn})
	}
}

// receive has a new connection's hello read. When too many connections wait for their hello, the
// oldest is closed, since each holds a descriptor.
func (s *shim) receive(g *newConn) {
	if len(s.unheard) == cap(s.unheard) { // only this goroutine uses the channel
		oldest := <-s.unheard
		heard := oldest.decided.Swap(true)
		if !heard {
			_ = oldest.conn.Close() // nothing was written
		}
	}
	s.unheard <- g
	s.goroutines.Go(func() { s.awaitHello(g, helloTime) })
}

// armGrace ends everything after a while, unless a host comes before.
func (s *shim) armGrace(grace time.Duration) {
	s.disarmGrace()
	var t *time.Timer
	t = time.AfterFunc(grace, func() {
		s.tasks <- func() {
			if s.grace == t {
				s.end()
			}
		}
	})
	s.grace = t
}

func (s *shim) disarmGrace() {
	if s.grace != nil {
		s.grace.Stop()
		s.grace = nil
	}
}

// end kills everything that descends from the shim. The loop ends with it.
func (s *shim) end() {
	if s.ending {
		return
	}
	s.ending = true
	_ = s.listener.Close() // no further host
	for _, c := range s.workers {
		c.killed = true
		if c.frozen {
			c.kill() // from its leaves up
		}
	}
	deadline := time.Now().Add(endTime)
	for s.killAll() && time.Now().Before(deadline) {
		s.reapAll(time.Millisecond)
	}
	for _, c := range s.workers {
		c.cgroup.remove()
	}
	if s.cgroups != nil {
		removeCgroups(s.cgroups.dir)
	}
	if s.host != nil {
		s.host.close()
		<-s.host.written
	}
}

// killAll kills what descends from the shim, and reports whether any of it was still alive.
func (s *shim) killAll() bool {
	for _, c := range s.workers {
		c.cgroup.kill()
	}
	all, err := proc.All()
	if err != nil {
		_ = logError(err)
		return true
	}
	left := false
	for _, p := range proc.Below(os.Getpid(), all) {
		if !p.Dead() {
			left = true
			proc.Kill(p.ID)
		}
	}
	return left
}

// reapAll reaps the dead children and reports the exit of each child that led a worker. When there
// are none it waits a moment.
func (s *shim) reapAll(pause time.Duration) {
	reaped := false
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		if pid <= 0 || err != nil {
			break
		}
		reaped = true
		if c := s.byPID[pid]; c != nil {
			delete(s.byPID, pid)
			const left, oom = 0, false
			c.exit = newExit(c, status, left, oom)
			s.send(c.exit)
		}
	}
	if !reaped {
		time.Sleep(pause)
	}
}
