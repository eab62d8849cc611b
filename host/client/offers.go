package client

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

const (
	// minOfferWait and maxOfferWait bound the time between two attempts to offer tools
	// again.
	minOfferWait = 50 * time.Millisecond
	maxOfferWait = 2 * time.Second
	// refusalTimeout is how long a tool that the host had taken is offered to a host that
	// refuses it. A host of an earlier version notices a dead connection, which still holds the name,
	// after up to 80 s.
	refusalTimeout = 2 * time.Minute
	// leaveTimeout is how long Close lets the running calls of the client's tools go on.
	leaveTimeout = time.Second
)

// offers are the tools that a client offers. run keeps them offered: it opens a Serve
// stream, and another one when that has ended.
type offers struct {
	open    func(ctx context.Context) (grpc.BidiStreamingClient[snakepitv1.ServeRequest, snakepitv1.ServeResponse], error)
	giveUp  func(error)                         // is told of a tool that is lost
	log     func(message string, fields ...any) // gets the errors of the tools that callers don't see
	added   chan struct{}                       // capacity 1: there's a new offer, and no stream
	replica atomic.Pointer[string]              // what the host calls the stream; nil: no stream offers a tool

	mu     sync.Mutex // guards all below, and the offers
	byName map[string]*offer
	stream *toolStream // the newest; nil: none is open
}

// offer is a tool that is offered.
type offer struct {
	tool    snakepit.HostTool
	request *snakepitv1.HostTool
	answer  chan error // capacity 1: gets the outcome of the first attempt

	taken        bool      // a host has taken it
	refusals     int       // in a row, after it was taken
	refusedSince time.Time // zero: refusals is 0
}

// settle gives Offer the outcome of the first attempt; later ones have no reader.
func (o *offer) settle(err error) {
	select {
	case o.answer <- err:
	default:
	}
}

func newOffers(api snakepitv1.HostClient, giveUp func(error), log func(message string, fields ...any)) *offers {
	return &offers{
		open: func(ctx context.Context) (grpc.BidiStreamingClient[snakepitv1.ServeRequest, snakepitv1.ServeResponse], error) {
			return api.Serve(ctx)
		},
		giveUp: giveUp, log: log, added: make(chan struct{}, 1), byName: map[string]*offer{},
	}
}

// add offers a tool over the stream, or wakes run when there is none.
func (t *offers) add(o *offer) error {
	t.mu.Lock()
	if t.byName[o.tool.Name] != nil {
		t.mu.Unlock()
		return errdefs.New(errdefs.Exists, "this client offers a tool %s already", o.tool.Name)
	}
	t.byName[o.tool.Name] = o
	stream := t.stream
	t.mu.Unlock()
	if stream != nil {
		stream.offer(o)
		return nil
	}
	select {
	case t.added <- struct{}{}:
	default:
	}
	return nil
}

// drop takes back a tool whose Offer has given up. The host may have taken it.
func (t *offers) drop(o *offer) {
	t.mu.Lock()
	if t.byName[o.tool.Name] == o {
		delete(t.byName, o.tool.Name)
	}
	stream := t.stream
	t.mu.Unlock()
	if stream != nil {
		stream.forget(o.tool.Name)
	}
}

// withdraw takes back a tool. It returns a channel that is closed when the host has
// done so.
func (t *offers) withdraw(name string) (<-chan struct{}, error) {
	t.mu.Lock()
	o, stream := t.byName[name], t.stream
	if o == nil {
		t.mu.Unlock()
		return nil, errdefs.New(errdefs.ToolNotFound, "this client offers no tool %q", name)
	}
	delete(t.byName, name)
	t.mu.Unlock()
	o.settle(errdefs.New(errdefs.Conflict, "the tool %s was withdrawn before a host had taken it", name))
	if stream != nil {
		return stream.withdraw(name), nil
	}
	gone := make(chan struct{})
	close(gone)
	return gone, nil
}

// replicaName tells the host which client to prefer for the host tools that a call needs. It's empty while no tool is offered.
func (t *offers) replicaName() string {
	if name := t.replica.Load(); name != nil {
		return *name
	}
	return ""
}

// leave withdraws all tools, so that the host gives the calls that haven't begun to other clients. It blocks until the running
// calls are answered and the host has ended the stream, for leaveTimeout at most.
func (t *offers) leave() {
	t.mu.Lock()
	names, stream := slices.Collect(maps.Keys(t.byName)), t.stream
	clear(t.byName)
	t.mu.Unlock()
	if stream == nil {
		return
	}
	timer := time.AfterFunc(leaveTimeout, stream.cutOff)
	defer timer.Stop()
	stream.leave(names)
}

// find returns the function of a tool; without one its Func is nil.
func (t *offers) find(name string) snakepit.HostTool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.byName[name]; o != nil {
		return o.tool
	}
	return snakepit.HostTool{}
}

// run keeps the tools offered until ctx ends. It returns after the last call of a tool.
func (t *offers) run(ctx context.Context) {
	var streams sync.WaitGroup
	defer streams.Wait()
	for wait := minOfferWait; t.awaitOffer(ctx); {
		began := time.Now()
		answered, err := t.serve(ctx, &streams)
		if ctx.Err() == nil && !answered && err != nil {
			t.noteFailure(err)
		}
		if time.Since(began) > maxOfferWait {
			wait = minOfferWait
		}
		if !t.pause(ctx, wait/2+rand.N(wait/2)) { //nolint:gosec // spreads load, protects nothing
			return
		}
		wait = min(2*wait, maxOfferWait)
	}
}

// awaitOffer blocks until a tool is to be offered. It returns false when ctx has ended.
func (t *offers) awaitOffer(ctx context.Context) bool {
	for ctx.Err() == nil {
		t.mu.Lock()
		n := len(t.byName)
		t.mu.Unlock()
		if n > 0 {
			return true
		}
		select {
		case <-t.added:
		case <-ctx.Done():
		}
	}
	return false
}

// pause waits for d, or until a tool is added. It returns false when ctx has ended.
func (t *offers) pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-t.added:
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// serve offers all tools over a new stream. It returns when the stream has ended; calls
// that don't heed that may still run. answered reports whether the host has read an offer.
func (t *offers) serve(ctx context.Context, streams *sync.WaitGroup) (answered bool, err error) {
	ctx, cutOff := context.WithCancel(ctx)
	defer cutOff()
	raw, err := t.open(ctx)
	if err != nil {
		return false, err
	}
	s := newToolStream(raw, t)
	s.cutOff = cutOff
	t.mu.Lock()
	t.stream = s
	all := slices.Collect(maps.Values(t.byName))
	t.mu.Unlock()
	streams.Go(s.run)
	streams.Go(func() { // not here: the host may wait until a call is read
		for _, o := range all {
			s.offer(o)
		}
	})
	<-s.ended
	t.replica.Store(nil)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stream = nil
	return s.answered, s.err
}

// noteFailure notes that no host could be asked. New offers fail with that. Tools that a
// host had taken wait for a host, unless it's there and refuses all.
func (t *offers) noteFailure(err error) {
	matterOfTime := errors.Is(err, errdefs.ErrUnavailable)
	t.mu.Lock()
	all := slices.Collect(maps.Values(t.byName))
	all = slices.DeleteFunc(all, func(o *offer) bool { return o.taken && matterOfTime })
	t.mu.Unlock()
	for _, o := range all {
		t.noteRefusal(o, err)
	}
}

func (t *offers) noteTaken(o *offer) {
	t.mu.Lock()
	o.taken = true
	o.refusals = 0
	t.mu.Unlock()
	o.settle(nil)
}

// noteRefusal notes that a host has refused a tool. It returns how long to wait before
// the tool is offered again; zero: not at all. A new tool is forgotten, and its Offer
// fails. A tool that a host had taken before is lost only after refusalTimeout.
func (t *offers) noteRefusal(o *offer, why error) (wait time.Duration) {
	t.mu.Lock()
	name, taken := o.tool.Name, o.taken
	current := t.byName[name] == o
	if o.refusals == 0 {
		o.refusedSince = time.Now()
	}
	o.refusals++
	again := current && taken && time.Since(o.refusedSince) < refusalTimeout
	if again {
		wait = min(minOfferWait<<min(o.refusals, 16), maxOfferWait)
	} else if current {
		delete(t.byName, name)
	}
	t.mu.Unlock()
	o.settle(why)
	if current && taken && !again {
		t.giveUp(errdefs.Wrap(errdefs.Of(why).Reason, why, "host tool %s isn't offered any more, after refusals for %s", name, refusalTimeout))
	}
	return wait
}
