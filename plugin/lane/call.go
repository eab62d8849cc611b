package lane

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Call is a call that this side opened. Recv is called by one goroutine at a
// time, and so are Send and CloseSend together; everything else by any.
type Call struct {
	stream
	done        chan struct{} // made by the first Done
	sent        bool          // the whole call was handed to the carrier
	begun       bool          // a part of it was
	result      []byte
	err         error       // how it ended
	read        atomic.Bool // Recv gave the result, so nothing changes any more
	parent      uint64
	takesChunks bool             // Request.Stream
	onEnd       func()           // Request.Over
	req         *Request         // until it's written
	loan        *snakepitv1.Loan // of the arguments; nil: they take the carrier
	inPlace     bool             // Request.InPlace
	giveBack    func()           // returns the loan of a result in place; nil once Recv has handed it on
	borrowed    bool             // the result came as a loan
	revocable   bool             // the worker must claim or mark it before it begins
	impatient   bool             // it's revoked after Config.RevokeAfter
	size        int              // of the arguments
	began       time.Time        // Request.Began
}

// Open opens a call and returns without waiting: what can't be written at once is
// queued. Errors, of which each means that the call never reached the other side:
// invalid_tool_name, invalid_arguments, payload_too_large, queue_full for more
// open calls than the other side takes, draining, deadline, and worker_crashed
// (on the host's side) or cancelled (on the worker's) once the lane has ended.
func (l *Lane) Open(ctx context.Context, req Request) (*Call, error) {
	if ctx.Err() != nil {
		return nil, contextError(ctx, req.where())
	}
	if err := req.check(); err != nil {
		return nil, err.At(req.where())
	}
	if req.size() > l.peer.MaxPayload {
		return nil, tooLarge("arguments", req.size(), l.peer.MaxPayload).At(req.where())
	}
	if !req.Deadline.IsZero() && time.Until(req.Deadline) <= 0 {
		return nil, deadlineError(req.where())
	}
	if l.dropsDeclared {
		req.Declared, req.Digest = false, 0
	}
	if l.dropsIdentity {
		req.Identity = ""
	}
	if !l.takesState {
		req.State = nil
	}
	c := &Call{req: heldRequest(req), parent: req.Parent, takesChunks: req.Stream, onEnd: req.Over, inPlace: req.InPlace, size: req.size(), began: req.Began}
	c.lane, c.deadline, c.at, c.closed = l, req.Deadline, req.where(), !req.Input
	c.in = inbox{window: int64(l.own.CallWindow), balance: int64(l.own.CallWindow)}
	c.out.init(l.peer.CallWindow)
	c.loan = l.place(c.req)
	c.out.push(item{kind: kindCall, payload: c.req.Payload})
	alone, err := l.admit(c)
	if err != nil {
		l.freeLoan(c)
		return nil, err
	}
	if c.impatient {
		signal(l.claims.added)
	}
	if alone {
		l.flush()
	} else {
		signal(l.wake)
	}
	return c, nil
}

// admit numbers the call and registers it, and reports whether no other call is open.
func (l *Lane) admit(c *Call) (alone bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.ended:
		const hasNotRun = false
		return false, l.endOfCall(l.err, hasNotRun, c.at)
	case l.peerDrains:
		return false, errdefs.New(errdefs.Draining, "the %s takes no new calls", l.other()).At(c.at)
	case len(l.calls) >= l.peer.MaxCalls:
		return false, errdefs.New(errdefs.QueueFull, "%d calls are open, and the %s takes no more", len(l.calls), l.other()).At(c.at)
	}
	if c.parent != 0 {
		p := l.served[c.parent]
		if p == nil || p.cause != nil {
			return false, errdefs.New(errdefs.Cancelled, "the call during which this one was made has ended").At(c.at)
		}
		p.children++
	}
	c.id = l.nextID
	l.nextID += 2
	c.revocable = l.mayRecall(c.req)
	if c.revocable && l.claims != nil {
		c.impatient = c.req.Revocable
		l.claims.add(c.id)
	}
	c.ready = l.channel()
	l.calls[c.id] = c
	l.expect(c.deadline)
	l.schedule(&c.stream)
	return !l.hasManyCalls(), nil
}

// ID is the call's number on the lane, for the other side's Request.Parent.
func (c *Call) ID() uint64 { return c.id }

// Recv blocks for the next message: chunks and progress reports, then the result with Last
// set, then io.EOF. After Cancel it returns the cause at once. An error ends the call too,
// with one exception: when ctx is done before the call's own deadline, the call goes on. A
// deadline that passes while Recv waits cancels the call.
//
// When the lane ends, Recv returns the chunks that have arrived, and then worker_crashed on
// the host's side and cancelled on the worker's. MayHaveRun says whether all of the call had
// been handed to the carrier, unless claims or marks prove that the call hasn't begun.
func (c *Call) Recv(ctx context.Context) (Message, error) {
	for {
		m, wait, err := c.next()
		if wait == nil {
			return m, err
		}
		late, err := c.wait(ctx, wait)
		if err != nil {
			return Message{}, err
		}
		if late {
			c.expire()
		}
	}
}

// expire ends a call whose deadline has passed.
func (c *Call) expire() {
	err := deadlineError(c.at)
	c.lane.mu.Lock()
	err.MayHaveRun = c.sent
	c.lane.mu.Unlock()
	c.Cancel(err)
}

// next returns a message or an error, or else a channel to wait on.
func (c *Call) next() (Message, <-chan struct{}, error) {
	l := c.lane
	l.mu.Lock()
	m, wait, err := c.nextLocked()
	write := l.pending()
	l.mu.Unlock()
	if write {
		signal(l.wake)
	}
	return m, wait, err
}

func (c *Call) nextLocked() (Message, <-chan struct{}, error) {
	switch m, ok := c.take(); {
	case c.cause != nil:
		c.release()
		return Message{}, nil, c.cause
	case ok:
		return m, nil, nil
	case !c.ended:
		return Message{}, c.ready, nil
	case c.err != nil:
		c.release()
		return Message{}, nil, c.err
	case c.read.Load():
		return Message{}, nil, io.EOF
	}
	c.release()
	m := Message{Payload: c.result, Last: true, Borrowed: c.borrowed, Release: c.giveBack}
	c.result, c.giveBack = nil, nil
	c.read.Store(true)
	return m, nil, nil
}

// release returns the ready channel to the lane, after the last wait on it.
func (c *Call) release() {
	if c.ready != nil {
		c.lane.recycle(c.ready)
		c.ready = nil
	}
}

// Send hands one chunk to a tool that takes them, and keeps payload until it's
// written. It blocks while the tool doesn't read. Errors: payload_too_large, which
// leaves the call as it is; io.EOF when the call has ended, for Recv to say how;
// the cause after Cancel; deadline; and whatever ended ctx.
func (c *Call) Send(ctx context.Context, payload []byte) error {
	late, err := c.send(ctx, payload, io.EOF)
	if late {
		c.expire()
		return deadlineError(c.at)
	}
	return err
}

// CloseSend ends the chunks. It doesn't block, and doing it twice is no error.
func (c *Call) CloseSend() error {
	l := c.lane
	l.mu.Lock()
	if c.closed || c.ended || c.isCancelled() {
		l.mu.Unlock()
		return nil
	}
	c.closed = true
	c.out.push(item{kind: kindHalfClose})
	l.schedule(&c.stream)
	l.mu.Unlock()
	l.flush()
	return nil
}

// Cancel asks the other side to stop the call, with the cause's reason, and frees
// this side at once. Done is still closed when the other side has stopped, or at
// once when the call never got out. A nil cause counts as cancelled; the first
// cause stays. After the result was taken it does nothing.
func (c *Call) Cancel(cause error) {
	if cause == nil {
		cause = errdefs.New(errdefs.Cancelled, "the caller cancelled the call").At(c.at)
	}
	l := c.lane
	l.mu.Lock()
	e, giveBack := l.cancelCall(c, cause), c.giveBack
	l.mu.Unlock()
	if giveBack != nil {
		giveBack()
	}
	e.fire()
	signal(l.wake)
}

// cancelCall frees the caller of a call.
func (l *Lane) cancelCall(c *Call, cause error) effects {
	if c.cause != nil || c.read.Load() {
		return effects{}
	}
	c.cause = cause
	c.progress, c.result = nil, nil
	c.in.close()
	c.out.clear()
	e := effects{ready: c.ready, room: c.room}
	if c.ended {
		return e
	}
	if !c.begun {
		e.done = l.finish(c)
		return e
	}
	c.cancel = reasonOf(cause)
	l.returnCredit(&c.stream)
	l.control(&c.stream)
	return e
}

// finish ends the bookkeeping of a call that this side opened. It returns the channel to
// close; nil if Done was never called.
func (l *Lane) finish(c *Call) chan struct{} {
	c.ended = true
	if c.onEnd != nil {
		c.onEnd()
	}
	c.out.clear()
	c.req = nil
	l.freeLoan(c)
	delete(l.calls, c.id)
	if p := l.served[c.parent]; c.parent != 0 && p != nil {
		p.children--
	}
	return c.done
}

// Done is closed when the other side has ended the call, cancelled or not, and
// when the lane has ended.
func (c *Call) Done() <-chan struct{} {
	if c.read.Load() {
		return c.lane.closedChan
	}
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	if c.ended { // Recv can return the end before c.done is closed.
		return c.lane.closedChan
	}
	if c.done == nil {
		c.done = make(chan struct{})
	}
	return c.done
}

// End is how the call ended, once Done is closed, whether that was received or not:
// nil for a result, the cause after Cancel.
func (c *Call) End() error {
	if c.read.Load() {
		return nil
	}
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	if c.cause != nil {
		return c.cause
	}
	return c.err
}
