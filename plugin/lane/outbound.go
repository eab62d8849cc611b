package lane

import (
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// outbound is the lane's record of a [Call]. Lane.mu guards it. It would be a quarter of the garbage of a
// small call, so it serves another call once its result is taken. Only Lane.calls, the writer's queues
// and its Call refer to it beyond one holding of the mutex.
type outbound struct {
	stream
	call        *Call
	done        chan struct{} // made by the first Done
	sent        bool          // the whole call was handed to the carrier
	begun       bool          // a part of it was
	lateCancel  string        // the reason of a cancel that follows the call's frame; empty: none
	result      []byte
	err         error // how it ended
	parent      uint64
	takesChunks bool             // Request.Stream
	onEnd       func()           // Request.Over
	req         Request          // until it's written
	loan        *snakepitv1.Loan // of the arguments; nil: they take the carrier
	inPlace     bool             // Request.InPlace
	giveBack    func()           // returns the loan of a result in place; nil once Recv has handed it on
	borrowed    bool             // the result came as a loan
	revocable   bool             // the worker must claim or mark it before it begins
	impatient   bool             // it's revoked after Config.RevokeAfter
}

// spareOutbounds are zero.
var spareOutbounds = sync.Pool{New: func() any { return new(outbound) }} //nolint:gochecknoglobals // memory alone

// newOutbound makes the record of a call, and places its arguments.
func (l *Lane) newOutbound(call *Call, req *Request) *outbound {
	c, _ := spareOutbounds.Get().(*outbound)
	c.call, c.req = call, *req
	c.parent, c.takesChunks, c.onEnd, c.inPlace = req.Parent, req.Stream, req.Over, req.InPlace
	c.lane, c.deadline, c.at, c.closed = l, req.Deadline, req.where(), !req.Input
	c.in = inbox{window: int64(l.own.CallWindow), balance: int64(l.own.CallWindow)}
	c.out.init(l.peer.CallWindow)
	c.loan = l.place(&c.req)
	c.out.push(item{kind: kindCall, payload: c.req.Payload})
	return c
}

// admit numbers the call and registers it, and reports whether it is the sole call.
func (l *Lane) admit(c *outbound) (alone bool, err error) {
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
			return false, errdefs.New(errdefs.Cancelled, "the parent call has ended").At(c.at)
		}
		p.children++
	}
	c.id = l.nextID
	c.call.id = c.id
	l.nextID += 2
	c.revocable = l.mayRecall(&c.req)
	if c.revocable && l.claims != nil {
		c.impatient = c.req.Revocable
		l.claims.add(c.id)
	}
	c.ready = l.channel()
	l.calls[c.id] = c
	l.expect(c.deadline)
	l.schedule(&c.stream)
	return l.hasSoleCall(), nil
}

// next returns a message or an error, or else a channel to wait on.
func (c *outbound) next() (Message, <-chan struct{}, error) {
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
	}
	c.release()
	m := Message{Payload: c.result, Last: true, Borrowed: c.borrowed, Release: c.giveBack}
	c.result, c.giveBack = nil, nil
	c.call.read.Store(true)
	c.recycle()
	return m, nil, nil
}

// release returns the ready channel to the lane, after the last wait on it.
func (c *outbound) release() {
	if c.ready != nil {
		c.lane.recycle(c.ready)
		c.ready = nil
	}
}

// recycle gives the record of a call away whose result is taken, unless Send or the writer may still use it.
func (c *outbound) recycle() {
	if c.call.sendsChunks || c.inData || c.inControl || c.inProgress {
		return
	}
	c.call.record = nil
	*c = outbound{}
	spareOutbounds.Put(c)
}

// cancelCall frees the caller of a call.
func (l *Lane) cancelCall(c *outbound, cause error) effects {
	if c.cause != nil {
		return effects{}
	}
	c.cause = cause
	c.progress, c.result = nil, nil
	c.in.close()
	e := effects{ready: c.ready, room: c.room}
	if c.req.Resume && !c.begun && !c.ended { // Its tool runs already, so the worker must get the call and the cancel.
		c.lateCancel = reasonOf(cause)
		return e
	}
	c.out.clear()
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
func (l *Lane) finish(c *outbound) chan struct{} {
	c.ended = true
	if c.onEnd != nil {
		c.onEnd()
	}
	c.out.clear()
	c.req = Request{}
	l.freeLoan(c)
	delete(l.calls, c.id)
	if p := l.served[c.parent]; c.parent != 0 && p != nil {
		p.children--
	}
	return c.done
}
