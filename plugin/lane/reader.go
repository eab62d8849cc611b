package lane

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// Bounds of what the lane itself owes to a peer that doesn't read.
const (
	maxPongs   = 1024
	maxRefused = 2048
)

// read takes frames until the carrier ends or the peer breaks a rule. It never
// waits for anything but the carrier.
func (l *Lane) read(ctx context.Context) error {
	for {
		f, err := l.carrier.Read()
		if err != nil {
			return err
		}
		if err := l.handle(ctx, f); err != nil {
			return err
		}
	}
}

// handle takes in one frame.
func (l *Lane) handle(ctx context.Context, f *snakepitv1.Frame) error {
	if f.GetEnd().GetLoan() != nil {
		if err := l.borrow(f); err != nil {
			return err
		}
	}
	var now time.Time
	if f.GetCall() != nil {
		now = time.Now()
	}
	l.mu.Lock()
	if l.ended {
		defer l.mu.Unlock()
		return l.err
	}
	a, err := l.dispatch(f, now)
	write := l.pending()
	l.mu.Unlock()
	if err != nil {
		return err
	}
	a.fire()
	if a.pong != nil {
		a.pong <- a.busy // has room for the one answer
	}
	if in := a.start; in != nil {
		l.serving.Go(func() { l.serve(ctx, in) })
	}
	if write {
		signal(l.wake)
	}
	return nil
}

// arrival is what follows from a frame.
type arrival struct {
	effects
	start *Inbound // to be served
	pong  chan time.Duration
	busy  time.Duration
}

func (l *Lane) dispatch(f *snakepitv1.Frame, now time.Time) (arrival, error) {
	switch k := f.GetKind().(type) {
	case *snakepitv1.Frame_Call, *snakepitv1.Frame_Data, *snakepitv1.Frame_End:
		return l.onMessage(f, now)
	case *snakepitv1.Frame_HalfClose:
		return l.onHalfClose(f)
	case *snakepitv1.Frame_Cancel:
		return l.onCancel(f.GetCallId(), k.Cancel)
	case *snakepitv1.Frame_Credit:
		return l.onCredit(f.GetCallId(), k.Credit)
	case *snakepitv1.Frame_Progress:
		return l.onProgress(f.GetCallId(), k.Progress)
	case *snakepitv1.Frame_Ping:
		return l.onPing(k.Ping)
	case *snakepitv1.Frame_Pong:
		return l.onPong(k.Pong)
	case *snakepitv1.Frame_Drain:
		l.peerDrains = true
		return arrival{}, nil
	case *snakepitv1.Frame_Hello:
		return arrival{}, broken("the other side sent a second handshake")
	}
	if f.GetOptional() {
		return arrival{}, nil
	}
	return arrival{}, broken("the other side sent a frame of an unknown kind")
}

// onMessage counts the lane's credit, for frames that are dropped as well.
func (l *Lane) onMessage(f *snakepitv1.Frame, now time.Time) (arrival, error) {
	k, payload := kindCall, f.GetCall().GetPayload()
	switch {
	case f.GetData() != nil:
		k, payload = kindData, f.GetData().GetPayload()
	case f.GetEnd() != nil:
		k, payload = kindEnd, f.GetEnd().GetPayload()
	}
	if len(payload) > l.own.MaxFrame {
		return arrival{}, broken("the other side sent a frame with a payload of %d bytes, but the limit is %d", len(payload), l.own.MaxFrame)
	}
	if f.GetCallId() == 0 {
		return arrival{}, broken("the other side sent a call without a number")
	}
	l.in.balance -= k.cost(payload)
	l.in.owed += k.cost(payload)
	if l.in.balance < -int64(l.own.MaxFrame)-frameCost {
		return arrival{}, broken("the other side sent more than the connection's flow-control window allows")
	}
	l.writer.credit += l.in.credit()
	if k == kindCall {
		return l.onCall(f, payload, now)
	}
	if k == kindEnd {
		return l.onEnd(f, payload)
	}
	return l.onData(f, payload)
}

func (l *Lane) isOwn(id uint64) bool { return id%2 == l.nextID%2 }

func (l *Lane) onCall(f *snakepitv1.Frame, payload []byte, now time.Time) (arrival, error) {
	id, c := f.GetCallId(), f.GetCall()
	if l.isOwn(id) {
		return arrival{}, broken("the other side opened call %d, but that number is reserved for this side", id)
	}
	if id <= l.lastSeen {
		if c.GetTool() != "" {
			return arrival{}, broken("the other side opened call %d twice, or out of order", id)
		}
		return l.onArguments(l.served[id], f, payload, now)
	}
	l.lastSeen = id
	in := &Inbound{req: requestOf(c, now)}
	if err := l.refuse(&in.req); err != nil {
		return arrival{}, l.sendRefusal(id, err)
	}
	in.lane, in.id, in.served, in.deadline, in.at = l, id, true, in.req.Deadline, in.req.where()
	in.in = inbox{window: int64(l.own.CallWindow), balance: int64(l.own.CallWindow)}
	in.out.init(l.peer.CallWindow)
	in.ready = make(chan struct{}, 1)
	in.inputClosed = !in.req.Input
	l.served[id] = in
	l.expect(in.deadline)
	return l.onArguments(in, f, payload, now)
}

// onArguments takes a frame of a call's arguments.
func (l *Lane) onArguments(in *Inbound, f *snakepitv1.Frame, payload []byte, now time.Time) (arrival, error) {
	if in == nil {
		return arrival{}, nil
	}
	if !in.started.IsZero() {
		return arrival{}, broken("the other side sent the arguments of call %d twice", in.id)
	}
	if err := l.countInbound(in, payload); err != nil {
		return arrival{effects: l.cancelInbound(in, err)}, nil
	}
	msg, whole, err := in.in.add(kindCall, payload, f.GetMore(), l.own.MaxFrame, l.own.MaxPayload)
	if errors.Is(err, errTooLarge) {
		return arrival{effects: l.cancelInbound(in, tooLarge("arguments", 0, l.own.MaxPayload).At(in.at))}, nil
	}
	if err != nil {
		return arrival{}, err
	}
	a := arrival{}
	if whole && in.cause == nil {
		in.in.settle()
		in.req.Payload, in.started = msg, now
		a.start = in
	}
	if !whole || !in.inputClosed {
		l.returnCredit(&in.stream)
	}
	return a, nil
}

// countInbound counts a frame of the other side's call against Config.MaxInbound.
func (l *Lane) countInbound(in *Inbound, payload []byte) error {
	if l.cfg.MaxInbound == 0 || in.isCancelled() { // the frames of a cancelled call are dropped
		return nil
	}
	total := len(payload)
	for _, open := range l.served {
		total += open.received
	}
	if total > l.cfg.MaxInbound {
		return errdefs.New(errdefs.QueueFull, "the open calls of this worker exceed their combined limit of %d bytes", l.cfg.MaxInbound).At(in.at)
	}
	in.received += len(payload)
	return nil
}

// refuse says why a call from the other side isn't run, if so.
func (l *Lane) refuse(r *Request) *errdefs.Error {
	switch err := r.check(); {
	case err != nil:
		return err
	case l.draining:
		return errdefs.New(errdefs.Draining, "the called process is draining, and takes no new calls")
	case len(l.served) >= l.own.MaxCalls:
		return errdefs.New(errdefs.QueueFull, "%d calls are open, which is the limit", len(l.served))
	case l.cfg.Serve == nil:
		return errdefs.New(errdefs.ToolNotFound, "the called process offers no tools")
	}
	return nil
}

func (l *Lane) sendRefusal(id uint64, err *errdefs.Error) error {
	if len(l.writer.refused) >= maxRefused {
		return broken("the other side keeps opening calls without reading the answers")
	}
	l.writer.refused = append(l.writer.refused, refusal{id, fit(errdefs.ToProto(err))})
	return nil
}

func (l *Lane) onData(f *snakepitv1.Frame, payload []byte) (arrival, error) {
	id := f.GetCallId()
	var s *stream
	if l.isOwn(id) {
		c := l.calls[id]
		if c == nil {
			return arrival{}, nil
		}
		s = &c.stream
		if !c.takesChunks {
			return arrival{}, broken("the other side sent a chunk for call %d, which doesn't accept chunks", id)
		}
	} else {
		in := l.served[id]
		if in == nil {
			return arrival{}, nil
		}
		s = &in.stream
		tooEarly := in.started.IsZero() && in.cause == nil
		if in.inputClosed || tooEarly {
			return arrival{}, broken("the other side sent a chunk for call %d, which doesn't accept one now", id)
		}
		if err := l.countInbound(in, payload); err != nil {
			return arrival{effects: l.cancelInbound(in, err)}, nil
		}
	}
	msg, whole, err := s.in.add(kindData, payload, f.GetMore(), l.own.MaxFrame, l.own.MaxPayload)
	if errors.Is(err, errTooLarge) {
		return arrival{effects: l.endOversized(s)}, nil
	}
	if err != nil {
		return arrival{}, err
	}
	a := arrival{}
	if whole && !s.in.discards {
		s.in.push(msg)
		a.ready = s.ready
	}
	l.returnCredit(s)
	return a, nil
}

// endOversized ends a call that got more than fits a message.
func (l *Lane) endOversized(s *stream) effects {
	cause := tooLarge("a message", 0, l.own.MaxPayload).At(s.at)
	if s.served {
		return l.cancelInbound(l.served[s.id], cause)
	}
	cause.MayHaveRun = true
	return l.cancelCall(l.calls[s.id], cause)
}

func (l *Lane) onHalfClose(f *snakepitv1.Frame) (arrival, error) {
	id := f.GetCallId()
	if l.isOwn(id) {
		return arrival{}, broken("the other side half-closed call %d, which only the caller may do", id)
	}
	in := l.served[id]
	if in == nil || in.isCancelled() || in.answered {
		return arrival{}, nil
	}
	if in.inputClosed || in.started.IsZero() || in.in.partKind != 0 {
		return arrival{}, broken("the other side half-closed call %d out of order", id)
	}
	in.inputClosed = true
	return arrival{effects: effects{ready: in.ready}}, nil
}

func (l *Lane) onEnd(f *snakepitv1.Frame, payload []byte) (arrival, error) {
	id := f.GetCallId()
	if !l.isOwn(id) {
		return arrival{}, broken("the other side sent a result for call %d, which it opened itself", id)
	}
	c := l.calls[id]
	if c == nil {
		return arrival{}, nil
	}
	msg, whole, err := c.in.add(kindEnd, payload, f.GetMore(), l.own.MaxFrame, l.own.MaxPayload)
	if errors.Is(err, errTooLarge) {
		e := l.endOversized(&c.stream)
		if !f.GetMore() && !c.ended { // a call that was never sent has ended by now
			e.done = l.finish(c)
		}
		return arrival{effects: e}, nil
	}
	if err != nil {
		return arrival{}, err
	}
	if !whole {
		l.returnCredit(&c.stream)
		return arrival{}, nil
	}
	if c.isCancelled() {
		return arrival{effects: effects{done: l.finish(c)}}, nil
	}
	if c.call.session != "" && !f.GetEnd().GetAskedForMemory() {
		c.call.skippedMemory.Store(true)
	}
	if encoded := f.GetEnd().GetCheckpoint(); len(encoded) > 0 {
		c.call.checkpoint.Store(new(encoded))
	}
	switch end := f.GetEnd(); {
	case end.GetRevoked() && c.revocable:
		c.result, c.err = nil, l.whyRevoked(c)
	case end.GetError() != nil:
		c.result, c.err = nil, l.errorOf(end).At(c.at)
	case !c.borrowed:
		c.result = msg
	}
	return arrival{effects: effects{ready: c.ready, room: c.room, done: l.finish(c)}}, nil
}

func (l *Lane) errorOf(end *snakepitv1.End) *errdefs.Error {
	e := errdefs.FromProto(end.GetError())
	if l.cfg.Untrusted {
		e.Where = errdefs.Where{}
	}
	return e
}

func (l *Lane) onCancel(id uint64, c *snakepitv1.Cancel) (arrival, error) {
	if l.isOwn(id) {
		return arrival{}, broken("the other side cancelled call %d, which only the caller may do", id)
	}
	in := l.served[id]
	if in == nil {
		return arrival{}, nil
	}
	return arrival{effects: l.cancelInbound(in, cancelError(c.GetReason()).At(in.at))}, nil
}

func (l *Lane) onCredit(id uint64, c *snakepitv1.Credit) (arrival, error) {
	if id == 0 {
		if c.GetBytes() > uint64(int64(l.peer.LaneWindow)-l.credit) { //nolint:gosec // credit is at most the window
			return arrival{}, broken("the other side granted more flow-control credit than the connection's window allows")
		}
		l.credit += int64(c.GetBytes()) //nolint:gosec // at most the window
		return arrival{}, nil
	}
	s := l.streamOf(id)
	if s == nil {
		return arrival{}, nil
	}
	if err := s.out.refill(c.GetBytes()); err != nil {
		return arrival{}, err
	}
	l.schedule(s)
	return arrival{}, nil
}

func (l *Lane) streamOf(id uint64) *stream {
	if c := l.calls[id]; c != nil {
		return &c.stream
	}
	if in := l.served[id]; in != nil {
		return &in.stream
	}
	return nil
}

func (l *Lane) onProgress(id uint64, p *snakepitv1.Progress) (arrival, error) {
	c := l.calls[id]
	if c == nil || c.isCancelled() {
		return arrival{}, nil
	}
	p.Message = strings.Clone(cut(p.GetMessage(), maxProgress))
	c.progress = p
	return arrival{effects: effects{ready: c.ready}}, nil
}

func (l *Lane) onPing(p *snakepitv1.Ping) (arrival, error) {
	if len(l.writer.pongs) >= maxPongs {
		return arrival{}, broken("the other side keeps sending pings without reading the replies")
	}
	l.writer.pongs = append(l.writer.pongs, p.GetNonce())
	return arrival{}, nil
}

func (l *Lane) onPong(p *snakepitv1.Pong) (arrival, error) {
	w := l.pongWaiters[p.GetNonce()]
	delete(l.pongWaiters, p.GetNonce())
	busy := time.Duration(min(p.GetBusyUs(), maxTimeoutMicros)) * time.Microsecond //nolint:gosec // bounded by the min
	return arrival{pong: w, busy: busy}, nil
}
