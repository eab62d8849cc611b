package lane

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Call is a call that this side opened. Recv is called by one goroutine at a
// time, and so are Send and CloseSend together; everything else by any.
type Call struct {
	lane                *Lane
	id                  uint64
	tool, session, name string    // name is Request.ID
	size                int       // of the arguments
	began               time.Time // Request.Began
	sendsChunks         bool      // Request.Input

	read atomic.Bool // Recv gave the result, so nothing changes any more; set under Lane.mu
	// skippedMemory says that the call's end has come, uncancelled and without End.asked_for_memory.
	skippedMemory atomic.Bool
	checkpoint    atomic.Pointer[[]byte] // End.checkpoint; nil: the end had none

	// record may become nil along with read, unless sendsChunks. So only Recv, and Send of such a call, use it
	// without Lane.mu.
	record *outbound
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
	if l.dropsForm {
		req.Form = 0
	}
	if !l.takesState {
		req.State = nil
	}
	call := &Call{lane: l, sendsChunks: req.Input, tool: req.Tool, session: req.Session, name: req.ID, size: req.size(), began: req.Began}
	c := l.newOutbound(call, &req)
	call.record = c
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
	return call, nil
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
	for !c.read.Load() {
		m, wait, err := c.next()
		if wait == nil {
			return m, err
		}
		late, err := c.record.wait(ctx, wait)
		if err != nil {
			return Message{}, err
		}
		if late {
			c.expire()
		}
	}
	return Message{}, io.EOF
}

// expire ends a call whose deadline has passed. Recv and Send call it.
func (c *Call) expire() {
	err := deadlineError(c.where())
	c.lane.mu.Lock()
	err.MayHaveRun = c.record.sent
	c.lane.mu.Unlock()
	c.Cancel(err)
}

// next returns a message or an error, or else a channel to wait on.
func (c *Call) next() (Message, <-chan struct{}, error) {
	l := c.lane
	l.mu.Lock()
	m, wait, err := c.record.next()
	write := l.pending()
	l.mu.Unlock()
	if write {
		signal(l.wake)
	}
	return m, wait, err
}

func (c *Call) where() errdefs.Where {
	return errdefs.Where{Tool: c.tool, Session: c.session, Call: c.name}
}

// Send hands one chunk to a tool that takes them, and keeps payload until it's
// written. It blocks while the tool doesn't read. Errors: payload_too_large, which
// leaves the call as it is; io.EOF when the call has ended, for Recv to say how;
// the cause after Cancel; deadline; and whatever ended ctx.
func (c *Call) Send(ctx context.Context, payload []byte) error {
	if !c.sendsChunks {
		if limit := c.lane.peer.MaxPayload; len(payload) > limit {
			return tooLarge("a chunk", len(payload), limit).At(c.where())
		}
		return cmp.Or(c.cause(), io.EOF)
	}
	late, err := c.record.send(ctx, payload, io.EOF)
	if late {
		c.expire()
		return deadlineError(c.where())
	}
	return err
}

// cause returns why the call was cancelled; nil: it wasn't.
func (c *Call) cause() error {
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	if c.read.Load() {
		return nil
	}
	return c.record.cause
}

// CloseSend ends the chunks. It doesn't block, and doing it twice is no error.
func (c *Call) CloseSend() error {
	l := c.lane
	l.mu.Lock()
	r := c.record
	if c.read.Load() || r.closed || r.ended || r.isCancelled() {
		l.mu.Unlock()
		return nil
	}
	r.closed = true
	r.out.push(item{kind: kindHalfClose})
	l.schedule(&r.stream)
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
		cause = errdefs.New(errdefs.Cancelled, "the caller cancelled the call").At(c.where())
	}
	l := c.lane
	l.mu.Lock()
	if c.read.Load() {
		l.mu.Unlock()
		return
	}
	e, giveBack := l.cancelCall(c.record, cause), c.record.giveBack
	l.mu.Unlock()
	if giveBack != nil {
		giveBack()
	}
	e.fire()
	signal(l.wake)
}

// Done is closed when the other side has ended the call, cancelled or not, and
// when the lane has ended.
func (c *Call) Done() <-chan struct{} {
	if c.read.Load() {
		return c.lane.closedChan
	}
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	r := c.record
	if c.read.Load() || r.ended { // Recv can return the end before r.done is closed.
		return c.lane.closedChan
	}
	if r.done == nil {
		r.done = make(chan struct{})
	}
	return r.done
}

// End is how the call ended, once Done is closed, whether that was received or not:
// nil for a result, the cause after Cancel.
func (c *Call) End() error {
	if c.read.Load() {
		return nil
	}
	c.lane.mu.Lock()
	defer c.lane.mu.Unlock()
	if c.read.Load() {
		return nil
	}
	return cmp.Or(c.record.cause, c.record.err)
}

// MayHaveAskedForMemory is false if the call has ended, and the other side hasn't said that it asked for its session's
// memory. It's true for a cancelled call, whose end may be cut short.
func (c *Call) MayHaveAskedForMemory() bool { return !c.skippedMemory.Load() }

// Checkpoint returns the checkpoint of the session's memory that has come with the call's end, or nil.
func (c *Call) Checkpoint() []byte {
	if encoded := c.checkpoint.Load(); encoded != nil {
		return *encoded
	}
	return nil
}
