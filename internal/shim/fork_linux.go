package shim

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

const (
	// forkTime is how long a forkserver may take for one worker, counted from its previous worker when
	// several were asked for at once. A forkserver that takes longer hangs or is stopped. If the worker
	// comes after all, that worker finds its connection closed and ends.
	forkTime = 5 * time.Second
	// orderTime is how long a new worker may take to read its folder and environment.
	orderTime = 5 * time.Second
)

// The first byte through a pendingFork's connection. A worker sends one of these, and says by
// it whether it's in its cgroup already. Anything else is the forkserver's reason why it
// couldn't fork.
const (
	saysHere     = 'h'
	saysInCgroup = 'c'
)

// forkSocket is the shim's end of a forkserver's socket. It's nil for any other worker, and then
// close does nothing.
type forkSocket struct {
	fd   int
	last atomic.Pointer[time.Time] // when a worker was last forked from it; nil before the first
}

// openForkSocket makes the socket to a forkserver, and returns the forkserver's end.
func (c *child) openForkSocket() (theirs int, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_SEQPACKET|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, fmt.Errorf("socketpair: %w", err)
	}
	c.forkSocket = &forkSocket{fd: fds[0]}
	return fds[1], nil
}

func (d *forkSocket) close() {
	if d != nil {
		_ = unix.Close(d.fd) // every request under way has a connection of its own
	}
}

// request asks for a worker with these descriptors, and never waits.
func (d *forkSocket) request(fds []int) error {
	return unix.Sendmsg(d.fd, []byte{'f'}, unix.UnixRights(fds...), nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
}

// lastForkSince reports whether a worker came after an instant, and when the newest worker came.
func (d *forkSocket) lastForkSince(since time.Time) (last time.Time, ok bool) {
	p := d.last.Load()
	if p == nil || !p.After(since) {
		return since, false
	}
	return *p, true
}

// pendingFork is a worker that was requested from a forkserver and isn't registered yet. Until
// it leads its own session it counts as the forkserver's descendant: when the forkserver dies in that
// moment, the worker is killed too and the fork fails.
type pendingFork struct {
	child  *child
	spawn  Spawn
	files  *streams
	conn   *net.UnixConn // to the worker, which alone has the other end
	link   *link         // to the host that sent the request
	id     uint64        // of the request
	socket *forkSocket   // of the forkserver

	inCgroup bool // it's in its cgroup already
}

// forkFrom asks a forkserver for a worker, without waiting. It answers the request once the
// worker is there or won't come.
func (s *shim) forkFrom(l *link, r request) {
	b := &pendingFork{spawn: r.Spawn.spawn(), link: l, id: r.ID}
	server := s.workers[b.spawn.From]
	if server == nil || server.exit != nil || server.forkSocket == nil {
		b.answer(reply{Error: fmt.Sprintf("there is no forkserver %q", b.spawn.From)})
		return
	}
	c, err := s.newChild(r.Spawn)
	if err != nil {
		b.answer(reply{Error: err.Error(), Errno: errnoOf(err)})
		return
	}
	b.child, b.socket = c, server.forkSocket
	if err := b.begin(); err != nil {
		b.fail(fmt.Errorf("forkserver %s: %w", b.spawn.From, err))
		return
	}
	s.forking[c.id] = b
	s.goroutines.Go(func() {
		pid, err := b.await(forkTime)
		s.tasks <- func() { s.forkDone(b, pid, err) }
	})
}

// begin hands the new worker's descriptors to the forkserver.
func (b *pendingFork) begin() (err error) {
	if b.files, err = openStreams(); err != nil {
		return err
	}
	defer b.files.closeTheirs()
	theirs, err := b.openConn()
	if err != nil {
		return err
	}
	defer func() { _ = theirs.Close() }() // this end is the worker's, and a copy here would hide the worker's exit
	fds := []int{int(theirs.Fd())}
	for _, fd := range b.files.given() {
		fds = append(fds, int(fd))
	}
	if g := b.child.cgroup; g != nil {
		fds = append(fds, int(g.handle.Fd()))
	}
	return b.socket.request(fds)
}

// openConn makes the connection to the worker. With SO_PASSCRED the kernel adds the sender's
// pid to each message.
func (b *pendingFork) openConn() (theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("socketpair: %w", err)
	}
	ours := os.NewFile(uintptr(fds[0]), "gate")
	theirs = os.NewFile(uintptr(fds[1]), "worker")
	defer func() { _ = ours.Close() }() // conn has its own descriptor
	if err := unix.SetsockoptInt(fds[0], unix.SOL_SOCKET, unix.SO_PASSCRED, 1); err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, errors.Join(err, theirs.Close())
	}
	b.conn = conn.(*net.UnixConn) //nolint:errcheck,forcetypeassert // it's the socketpair
	return theirs, nil
}

// await reads the worker's pid from its first message. The worker does nothing before it has
// got its folder and environment.
func (b *pendingFork) await(within time.Duration) (pid int, err error) {
	text := make([]byte, 512)
	control := make([]byte, unix.CmsgSpace(unix.SizeofUcred))
	n, m, err := b.readFirst(text, control, within)
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return 0, fmt.Errorf("it didn't fork within %s", within)
	case errors.Is(err, io.EOF):
		return 0, errors.New("it didn't fork, or its child ended at once")
	case err != nil:
		return 0, err
	case text[0] != saysHere && text[0] != saysInCgroup:
		return 0, errors.New(strings.ToValidUTF8(string(text[:n]), "?"))
	}
	b.inCgroup = text[0] == saysInCgroup
	now := time.Now()
	b.socket.last.Store(&now)
	return senderOf(control[:m])
}

// readFirst waits for the first message, for as long as the forkserver goes on forking: it
// makes one worker after the other.
func (b *pendingFork) readFirst(text, control []byte, within time.Duration) (n, m int, err error) {
	since := time.Now()
	for {
		if err = b.conn.SetReadDeadline(since.Add(within)); err != nil {
			return 0, 0, err
		}
		n, m, _, _, err = b.conn.ReadMsgUnix(text, control)
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, m, err
		}
		last, forked := b.socket.lastForkSince(since)
		if !forked {
			return 0, 0, err
		}
		since = last
	}
}

func senderOf(control []byte) (pid int, err error) {
	messages, err := unix.ParseSocketControlMessage(control)
	if err != nil || len(messages) != 1 {
		return 0, errors.Join(errors.New("the kernel didn't report the forked worker's process id"), err)
	}
	cred, err := unix.ParseUnixCredentials(&messages[0])
	if err != nil {
		return 0, err
	}
	return int(cred.Pid), nil
}

// forkDone registers a worker that was forked, and answers the request.
func (s *shim) forkDone(b *pendingFork, pid int, err error) {
	c := b.child
	delete(s.forking, c.id)
	if err == nil {
		err = b.verify(pid)
	}
	if err == nil && b.link != s.host {
		err = errors.New("the host that asked for the worker is gone")
	}
	if err != nil {
		b.fail(fmt.Errorf("forkserver %s: %w", b.spawn.From, err))
		return
	}
	if c.cgroup != nil && !b.inCgroup {
		if err := c.cgroup.take(c.pid); err != nil { // the pid is that of our unreaped child
			c.cgroup.remove() // an executed worker does without a cgroup too
			c.cgroup = nil
		}
	}
	s.workers[c.id] = c
	s.byPID[c.pid] = c
	c.mark = s.page.at(c.slot)
	s.setMark(c)
	c.begin(b.files, b.spawn)
	b.answer(reply{Slot: c.slot, Limits: c.limits}, c.pidfd)
	s.goroutines.Go(b.sendSpawn)
}

// verify makes sure that the process is a live child of the shim that leads its own session,
// like an executed worker. It checks the connection after it has opened the pidfd. The worker
// alone has the other end, so while that is open, the pid is still the worker's.
func (b *pendingFork) verify(pid int) error {
	if b.child.shim.byPID[pid] != nil {
		return fmt.Errorf("process %d already belongs to another worker", pid)
	}
	pidfd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return fmt.Errorf("pidfd_open %d: %w", pid, err)
	}
	p, err := proc.Read(pid)
	switch {
	case err != nil:
	case p.PPID != os.Getpid() || p.Session != pid || p.PGID != pid:
		err = fmt.Errorf("process %d isn't a child of ours that leads a session", pid)
	case p.Dead() || hungUp(b.conn):
		err = errors.New("the forked worker died before it could start; look for an out-of-memory kill in the kernel's log, or set the knob start to exec")
	}
	if err != nil {
		return errors.Join(err, unix.Close(pidfd))
	}
	b.child.pid, b.child.pidfd = pid, newHandle(pidfd)
	return nil
}

// sendSpawn sends the worker its folder and its environment, with its token. The worker goes
// on when it has read all of that.
func (b *pendingFork) sendSpawn() {
	defer func() { _ = b.conn.Close() }() // the worker has what could be written
	if b.conn.SetDeadline(time.Now().Add(orderTime)) != nil {
		return
	}
	body := strings.Join(append([]string{b.spawn.Dir}, b.spawn.Env...), "\x00")
	_, _ = fmt.Fprintf(b.conn, "%d\n%s", len(body), body) // a worker that can't read it all ends, and its exit is reported
}

// fail kills the worker if its pid is known. Otherwise a worker that comes late finds its
// connection closed and ends.
func (b *pendingFork) fail(why error) {
	if h := b.child.pidfd; h != nil {
		_ = unix.PidfdSendSignal(h.fd, unix.SIGKILL, nil, 0) // it may have ended
		h.drop()
	}
	if b.conn != nil {
		_ = b.conn.Close() // nothing was written
	}
	if b.files != nil {
		b.files.closeOurs()
	}
	b.child.release()
	b.answer(reply{Error: why.Error(), Errno: errnoOf(why)})
}

func (b *pendingFork) answer(r reply, fds ...*handle) {
	r.ID = b.id
	if r.ID != 0 {
		b.link.send(kindReply, r, fds...)
	}
}
