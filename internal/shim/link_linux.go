package shim

import (
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// maxBacklog is how much of the workers' output waits for a host that doesn't read it. Beyond
	// that, the workers wait for outputPatience, and then output is dropped (the files have it).
	maxBacklog = 1 << 20
	// queuedFrameCost is what a queued frame counts beside its bytes.
	queuedFrameCost = 256
	// maxQueue is how many frames wait. maxBacklog bounds the output, states replace each other, and a
	// worker ends once. So only a host that asks and never reads comes near maxQueue.
	maxQueue = 4 * Slots
	// flushTime is how long a closed link may take to write its queue.
	flushTime = time.Second
)

// link is the connection to one host. One goroutine reads it and one writes it; send only
// queues.
type link struct {
	conn    *net.UnixConn
	peer    *peer
	wake    chan struct{}
	written chan struct{} // closed when nothing is written any more

	mu      sync.Mutex // guards the fields below
	queue   []queuedFrame
	latest  map[any]int   // where in the queue the frame of a state is
	backlog int           // the cost of the output in the queue
	taken   chan struct{} // closed when the queue is taken for writing; nil if nobody waits for that
	closed  bool
}

// queuedFrame is a frame with the descriptors that go along.
type queuedFrame struct {
	frame  []byte
	fds    []*handle
	output bool
	state  any // the thing whose state it reports; nil if it reports no state
}

func newLink(conn *net.UnixConn, p *peer) *link {
	return &link{
		conn: conn, peer: p, wake: make(chan struct{}, 1), written: make(chan struct{}),
		latest: map[any]int{},
	}
}

// push queues a frame. It returns false if that is output for which there is no room.
func (l *link) push(p queuedFrame) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	cost := len(p.frame) + queuedFrameCost
	if p.output && l.backlog+cost > maxBacklog && !l.closed {
		return false
	}
	l.enqueue(p, cost)
	return true
}

// enqueue adds a frame to the queue. mu is held.
func (l *link) enqueue(p queuedFrame, cost int) {
	if l.closed {
		return
	}
	if at, ok := l.latest[p.state]; ok && p.state != nil {
		l.queue[at] = p // the last state hasn't been sent yet
		return
	}
	if len(l.queue) == maxQueue {
		_ = l.conn.SetDeadline(time.Now()) // reading and writing fail: that host is gone for us
		return
	}
	for _, h := range p.fds {
		h.keep()
	}
	if p.output {
		l.backlog += cost
	}
	if p.state != nil {
		l.latest[p.state] = len(l.queue)
	}
	l.queue = append(l.queue, p)
	l.wakeWriter()
}

// wakeWriter wakes the writing goroutine.
func (l *link) wakeWriter() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

func (l *link) send(k kind, v any, fds ...*handle) {
	frame, err := newFrame(k, v)
	if err != nil {
		_ = logError(err)
		return
	}
	l.push(queuedFrame{frame: frame, fds: fds})
}

// sendState sends a state, and replaces an older state of the same thing that still waits.
func (l *link) sendState(of any, e *event) {
	if frame, err := newFrame(kindEvent, e); err == nil { // an event always encodes
		l.push(queuedFrame{frame: frame, state: of})
	}
}

// sendOutput sends output. It returns false if there is no room for it.
func (l *link) sendOutput(frame []byte) bool { return l.push(queuedFrame{frame: frame, output: true}) }

// awaitRoom waits until the queue is taken for writing, or returns false at the timeout.
func (l *link) awaitRoom(timeout <-chan time.Time) bool {
	l.mu.Lock()
	if l.backlog == 0 {
		l.mu.Unlock()
		return true
	}
	if l.taken == nil {
		l.taken = make(chan struct{})
	}
	taken := l.taken
	l.mu.Unlock()
	select {
	case <-taken:
		return true
	case <-timeout:
		return false
	}
}

// write is the writing goroutine. It ends with the connection, or once all is
// written after close.
func (l *link) write() {
	defer close(l.written)
	defer l.discard()
	for {
		batch, closed := l.take()
		written := l.writeAll(batch)
		if !written || closed {
			return
		}
		if len(batch) == 0 {
			<-l.wake
		}
	}
}

func (l *link) take() ([]queuedFrame, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch := l.queue
	l.queue, l.backlog = nil, 0
	if l.taken != nil {
		close(l.taken)
		l.taken = nil
	}
	clear(l.latest)
	return batch, l.closed
}

// writeAll writes a batch, and drops its descriptors even after an error.
func (l *link) writeAll(batch []queuedFrame) bool {
	ok := true
	for _, p := range batch {
		if ok {
			err := l.writeFrame(p)
			ok = err == nil
		}
		for _, h := range p.fds {
			h.drop()
		}
	}
	return ok
}

func (l *link) writeFrame(p queuedFrame) error {
	var rights []byte
	if len(p.fds) > 0 {
		fds := make([]int, len(p.fds))
		for i, h := range p.fds {
			fds[i] = h.fd
		}
		rights = unix.UnixRights(fds...)
	}
	n, _, err := l.conn.WriteMsgUnix(p.frame, rights, nil)
	if err == nil && n < len(p.frame) {
		_, err = l.conn.Write(p.frame[n:])
	}
	return err
}

// discard ends the connection, and drops the queue and all later frames.
func (l *link) discard() {
	_ = l.conn.Close() // all that could be written has been
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	batch, _ := l.take()
	for _, p := range batch {
		for _, h := range p.fds {
			h.drop()
		}
	}
}

// close ends the link as hangUp does, and closes the pidfd of its peer.
func (l *link) close() {
	l.peer.close()
	l.hangUp()
}

// hangUp ends the link once what is queued is written, for at most flushTime.
func (l *link) hangUp() {
	_ = l.conn.SetWriteDeadline(time.Now().Add(flushTime)) // it may be closed
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.wakeWriter()
}
