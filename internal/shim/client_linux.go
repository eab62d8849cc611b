package shim

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// lossTime is how long the workers of a shim that died may take to follow it.
const lossTime = time.Second

// Client is a host's connection to a shim.
type Client struct {
	socket   string
	conn     *net.UnixConn
	rights   *rightsReader
	in       *bufio.Reader
	page     *page
	out      *outbox
	done     chan struct{}
	pid      int
	guard    proc.ID
	adopted  bool        // it was another host's shim
	closing  atomic.Bool // End or Detach was called, so the end of the connection is no error
	detached atomic.Bool // Detach has left the workers in the shim's care

	mu       sync.Mutex // guards the fields below
	children map[string]*Child
	replies  map[uint64]*pending
	next     uint64
}

// pending is a request that waits for its reply.
type pending struct {
	child *Child // of a spawn; nil for any other request
	reply chan error
}

// newClient says hello over a connection and reads the list of the shim's workers.
func newClient(conn *net.UnixConn, socket string, h hello, patience time.Duration) (*Client, error) {
	c := &Client{
		socket: socket, conn: conn, rights: &rightsReader{conn: conn}, adopted: h.Adopt,
		out: newOutbox(), done: make(chan struct{}),
		children: map[string]*Child{}, replies: map[uint64]*pending{},
	}
	c.in = bufio.NewReaderSize(c.rights, 64<<10)
	if err := c.shakeHands(h, patience); err != nil {
		c.rights.close()
		for _, ch := range c.children {
			ch.detach()
		}
		return nil, errors.Join(err, conn.Close())
	}
	return c, nil
}

func newHello(instance string, s Settings) hello {
	return hello{Version: Version, Instance: instance, PID: os.Getpid(), Settings: s}
}

func (c *Client) shakeHands(h hello, patience time.Duration) error {
	if h.Adopt {
		patience = adoptTime
	}
	if err := c.conn.SetDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	frame, err := newFrame(kindHello, h)
	if err != nil {
		return err
	}
	if _, err := c.conn.Write(frame); err != nil {
		return err
	}
	for more := true; more; {
		if more, err = c.welcome(); err != nil {
			return err
		}
	}
	return c.conn.SetDeadline(time.Time{})
}

// welcome reads one frame of the shim's answer.
func (c *Client) welcome() (more bool, err error) {
	w, err := c.readWelcome()
	switch {
	case err != nil:
		return false, err
	case w.Attached != 0:
		return false, c.readRefusal(w)
	case w.Error != "":
		return false, fmt.Errorf("the shim, which is the workers' parent process, refused the connection: %s", w.Error)
	case c.adopted && !w.Adopted:
		return false, errors.New("the shim, which is the workers' parent process, is too old to be adopted by another host")
	}
	c.pid = w.PID
	c.guard = proc.ID{PID: w.Guard, Start: w.GuardStart}
	if err := c.mapPage(); err != nil {
		return false, err
	}
	for _, s := range w.Workers {
		if err := c.addSurvivor(s); err != nil {
			return false, err
		}
	}
	return w.More, nil
}

func (c *Client) readWelcome() (w welcome, err error) {
	k, body, err := readFrame(c.in)
	if err != nil {
		return w, fmt.Errorf("read the shim's handshake: %w", err)
	}
	if k != kindWelcome {
		return w, fmt.Errorf("the shim didn't begin with the protocol's handshake, but with a frame of kind %q", byte(k))
	}
	if err := json.Unmarshal(body, &w); err != nil {
		return w, fmt.Errorf("read the shim's handshake: %w", err)
	}
	return w, nil
}

// mapPage takes the page of marks, which comes with the first frame.
func (c *Client) mapPage() error {
	if c.page != nil {
		return nil
	}
	fd, err := c.rights.take()
	if err != nil {
		return err
	}
	c.page, err = openPage(fd)
	return errors.Join(err, unix.Close(fd)) // the mapping stays
}

func (c *Client) addSurvivor(s survivor) error {
	fd, err := c.rights.take()
	if err != nil {
		return err
	}
	ch := &Child{client: c, worker: s.Worker, token: s.Token, note: s.Note, frozen: s.Frozen}
	c.children[s.Worker] = ch
	if s.Frozen {
		const frozen = true
		ch.enqueue(func(s Sink) { s.Frozen(frozen) })
	}
	if s.Stopped {
		const stopped = true
		ch.enqueue(func(s Sink) { s.Stopped(stopped) })
	}
	return ch.bind(fd, s.Slot)
}

// Run reads from the shim until it ends or [Client.Detach] was called. By then every worker's
// sink has got its exit, unless the worker was left to the next host. It returns nil after
// Detach and End, and otherwise the reason.
func (c *Client) Run() error {
	var writing sync.WaitGroup
	writing.Go(func() { c.out.write(c.conn, c.done) })
	err := c.read()
	close(c.done)
	c.out.end()
	_ = c.conn.Close() // a write that is under way fails
	writing.Wait()
	c.rights.close()
	c.endLostWorkers()
	if c.closing.Load() && !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil
	}
	return err
}

func (c *Client) read() error {
	for {
		k, body, err := readFrame(c.in)
		if err != nil {
			return fmt.Errorf("the shim, process %d: %w", c.pid, err)
		}
		if err := c.dispatch(k, body); err != nil {
			return fmt.Errorf("the shim, process %d: %w", c.pid, err)
		}
	}
}

func (c *Client) dispatch(k kind, body []byte) error {
	switch k {
	case kindOutput:
		stream, worker, data, err := parseOutput(body)
		if err != nil {
			return err
		}
		if ch := c.child(worker); ch != nil {
			ch.printed(stream, data)
		}
	case kindEvent:
		var e event
		if err := json.Unmarshal(body, &e); err != nil {
			return err
		}
		c.handleEvent(e)
	case kindReply:
		var r reply
		if err := json.Unmarshal(body, &r); err != nil {
			return err
		}
		c.handleReply(r)
	case kindHello, kindWelcome, kindRequest: // the shim must not send these now
	default: // a kind of a later version is ignored
	}
	return nil
}

func (c *Client) child(worker string) *Child {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.children[worker]
}

func (c *Client) handleEvent(e event) {
	ch := c.child(e.Worker)
	if ch == nil {
		return
	}
	switch e.Event {
	case eventExit:
		c.forget(ch)
		ch.exited(Exit{Status: e.Status, OOM: e.OOM, Left: e.Left, Over: e.Over})
	case eventStopped, eventContinued:
		ch.enqueue(func(s Sink) { s.Stopped(e.Event == eventStopped) })
	case eventFrozen, eventThawed:
		ch.enqueue(func(s Sink) { s.Frozen(e.Event == eventFrozen) })
	case eventDropped:
		ch.enqueue(func(s Sink) {
			if d, ok := s.(DropSink); ok {
				d.Dropped(e.Bytes)
			}
		})
	}
}

func (c *Client) forget(ch *Child) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.children[ch.worker] == ch {
		delete(c.children, ch.worker)
	}
}

func (c *Client) handleReply(r reply) {
	c.mu.Lock()
	p := c.replies[r.ID]
	delete(c.replies, r.ID)
	c.mu.Unlock()
	if p == nil {
		return // no request waits for it
	}
	if r.Error != "" {
		e := &spawnError{text: r.Error}
		if r.Errno != 0 {
			e.errno = syscall.Errno(r.Errno)
		}
		p.reply <- e
		return
	}
	if p.child == nil {
		p.reply <- nil
		return
	}
	p.child.limits = r.Limits
	p.reply <- c.bindChild(p.child, r.Slot)
}

// bindChild takes hold of a process that was started.
func (c *Client) bindChild(ch *Child, slot int) error {
	fd, err := c.rights.take()
	if err == nil {
		err = ch.bind(fd, slot)
	}
	ch.unheld = err != nil && !errors.Is(err, ErrGone)
	return err
}

// send queues a request; it fails with [ErrGone].
func (c *Client) send(r request) error {
	frame, err := newFrame(kindRequest, r)
	if err != nil {
		return err
	}
	isLease := r.Op == opLease
	return c.out.put(frame, isLease)
}

// Spawn starts a worker. It returns once the process runs, and from then on the sink gets what
// happens to it. After an error there is no process. It fails with the system's error and with
// [ErrGone].
func (c *Client) Spawn(s Spawn, sink Sink) (*Child, error) {
	ch := &Child{client: c, worker: s.Worker, token: s.Token, sink: sink}
	p := &pending{child: ch, reply: make(chan error, 1)}
	id, err := c.addPending(p)
	if err != nil {
		return nil, err
	}
	if err = c.send(request{ID: id, Op: opSpawn, Spawn: newOrder(s)}); err == nil {
		err = c.await(nil, p)
	}
	if err != nil {
		c.abandonSpawn(id, ch)
		return nil, err
	}
	return ch, nil
}

// addPending notes a spawn that waits for its reply.
func (c *Client) addPending(p *pending) (id uint64, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.children[p.child.worker] != nil {
		return 0, fmt.Errorf("a worker with the id %s is already running", p.child.worker)
	}
	c.next++
	c.children[p.child.worker] = p.child
	c.replies[c.next] = p
	return c.next, nil
}

// ask sends a request and waits until the shim has done it. It fails with [ErrGone], and
// when ctx ends.
func (c *Client) ask(ctx context.Context, r request) error {
	p := &pending{reply: make(chan error, 1)}
	c.mu.Lock()
	c.next++
	r.ID = c.next
	c.replies[r.ID] = p
	c.mu.Unlock()
	err := c.send(r)
	if err == nil {
		err = c.await(ctx.Done(), p)
	}
	c.mu.Lock()
	delete(c.replies, r.ID)
	c.mu.Unlock()
	if errors.Is(err, errAbandoned) {
		return context.Cause(ctx)
	}
	return err
}

// errAbandoned says that the caller stopped waiting for a reply.
var errAbandoned = errors.New("the caller stopped waiting for the shim's reply")

// await waits for the reply, or for stop.
func (c *Client) await(stop <-chan struct{}, p *pending) error {
	select {
	case err := <-p.reply:
		return err
	case <-stop:
		return errAbandoned
	case <-c.done:
	}
	select {
	case err := <-p.reply: // it came before the end
		return err
	default:
		return ErrGone // whatever the shim may have started has ended with it
	}
}

// abandonSpawn forgets a spawn that failed. If the process runs but its pidfd couldn't be
// received, it's killed.
func (c *Client) abandonSpawn(id uint64, ch *Child) {
	c.mu.Lock()
	delete(c.replies, id)
	c.mu.Unlock()
	c.forget(ch)
	if ch.unheld {
		ch.Kill()
	}
}

// SetLease sets when the lease ends, in nanoseconds of CLOCK_BOOTTIME ([Boottime]). Zero means never.
// SetLease doesn't wait. When the shim is slow to read, only the newest deadline is sent.
func (c *Client) SetLease(deadline int64) error {
	return c.send(request{Op: opLease, Deadline: deadline})
}

// Detach leaves the shim and its workers to another host, which has to come within the grace.
// Run ends. Until Run has returned, the shim may refuse another host.
func (c *Client) Detach(grace time.Duration) error {
	c.closing.Store(true)
	c.detached.Store(true)
	c.mu.Lock() // before the connection can end: endLostWorkers kills the children that are still listed then
	for _, ch := range c.children {
		ch.detach()
	}
	clear(c.children)
	c.mu.Unlock()
	err := c.send(request{Op: opDetach, Grace: grace})
	c.out.end()
	return errors.Join(err, c.setTimeout(helloTime))
}

// Detached reports whether the workers were left to another host.
func (c *Client) Detached() bool { return c.detached.Load() }

// setTimeout bounds how long the shim may take to end the connection.
func (c *Client) setTimeout(within time.Duration) error {
	err := c.conn.SetDeadline(time.Now().Add(within))
	if errors.Is(err, net.ErrClosed) {
		return nil // it's ended already
	}
	return err
}

// End kills every worker that is left, with all that descends from it, and ends
// the pair. Run returns once the shim has ended, or with an error if that takes too long.
func (c *Client) End() error {
	c.closing.Store(true)
	return errors.Join(c.send(request{Op: opEnd}), c.setTimeout(endTime+helloTime))
}

// Survivors are the workers that the shim kept for a host that came back. The
// caller adopts each, or kills it.
func (c *Client) Survivors() []*Child {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []*Child
	for _, ch := range c.children {
		if !ch.adopted() {
			out = append(out, ch)
		}
	}
	return out
}

// Socket is where the next host finds the shim.
func (c *Client) Socket() string { return c.socket }

// Done is closed when the connection to the shim has ended.
func (c *Client) Done() <-chan struct{} { return c.done }

// endLostWorkers reports the end of every worker of a shim that died. The kernel has killed
// them by now (PDEATHSIG); any worker that is left is killed. Their descendants are the guard's to
// kill, so a guard that is stopped is woken.
func (c *Client) endLostWorkers() {
	if c.detached.Load() {
		return // they live on; a spawn that was under way is the next host's too
	}
	if g, err := proc.Read(c.guard.PID); err == nil && g.Stopped() {
		proc.Signal(c.guard, unix.SIGCONT)
	}
	c.mu.Lock()
	var lost []*Child
	for _, ch := range c.children {
		lost = append(lost, ch)
	}
	clear(c.children)
	c.mu.Unlock()
	deadline := time.Now().Add(lossTime)
	for _, ch := range lost {
		ch.endLost(time.Until(deadline))
	}
}
