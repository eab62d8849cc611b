package lane

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Config configures a lane. The zero value refuses every call of the other side.
type Config struct {
	// Token is what Dial shows and what Accept wants to see; empty: Accept takes any.
	Token []byte
	// Agent names this side in the other side's logs.
	Agent string
	// Limits are what this side takes.
	Limits Limits
	// Serve runs a call that the other side opened, in a goroutine of its own, and
	// ends it with in.End. ctx is done when the call is cancelled, at its deadline,
	// and when the lane ends; context.Cause says which. Nil: there are no tools.
	Serve func(ctx context.Context, in *Inbound)
	// Logger gets errors that no call can return; nil: they are dropped.
	Logger hclog.Logger
	// ArenaSize is how many bytes of memory Dial offers to share for each direction; zero: none.
	// Like RevokeAfter it needs a Unix socket on Linux.
	ArenaSize int
	// LoanThreshold is the size in bytes from which arguments and results go through an arena.
	LoanThreshold int
	// RevokeAfter is for how long a revocable call may wait in the worker before it's revoked,
	// at least. It's twice as long at most. Zero: no call is revocable.
	RevokeAfter time.Duration
	// MarkAfter is for a worker that begins its calls in any order, and replaces RevokeAfter. A call
	// that finds so many calls open can be recalled until the worker begins it. Zero: the worker
	// begins its calls in order.
	MarkAfter int
	// MaxInbound is how many bytes all open calls of the other side may have sent together. A call
	// that exceeds it ends with queue_full. Zero: only Limits bound them.
	MaxInbound int
	// Untrusted says that the other side may lie. Its errors then get the place of their call, and not
	// the place that they name.
	Untrusted bool
}

// Lane is one channel of frames. It's safe for concurrent use.
type Lane struct {
	sharing
	carrier       Carrier
	nonBlocking   nonBlocking // the same carrier, where it can write without blocking
	cfg           Config
	dialled       bool
	own           Limits
	peer          Limits
	agent         string
	dropsDeclared bool          // the other side reads compact calls, but not their field declared
	dropsIdentity bool          // likewise for their field identity
	dropsForm     bool          // likewise for their field form
	takesState    bool          // the peer has a use for Request.State
	wake          chan struct{} // capacity 1: the writer has something to do
	done          chan struct{}
	closedChan    chan struct{} // closed from the start
	serving       sync.WaitGroup

	revoking sync.Mutex // held from taking numbers until their calls have ended; before mu

	pings atomic.Uint64 // the last nonce

	mu           sync.Mutex // guards what follows: memory only, never across anything that waits
	ended        bool
	err          error
	calls        map[uint64]*outbound // opened by this side; until their end
	served       map[uint64]*Inbound  // opened by the other side; until their end is written
	lost         []OpenCall           // those of calls that the lane has ended with
	nextID       uint64
	lastSeen     uint64 // the other side's last number
	draining     bool
	peerDrains   bool
	pongWaiters  map[uint64]chan time.Duration // for pongs, by nonce
	freeChannels []chan struct{}               // ready channels for reuse

	in     inbox // the lane's own balance, for what comes
	credit int64 // the lane's own balance, for what goes
	writer writer
	alarm  alarm
}

// Dial opens the lane's host side: it writes hello and waits for the other's. ctx
// bounds that alone. On error the carrier is closed. Errors: version_mismatch,
// protocol, unauthenticated, host_unreachable, and whatever ended ctx. A lane that was
// opened needs [Lane.Run], which alone closes it.
func Dial(ctx context.Context, carrier Carrier, cfg Config) (*Lane, error) {
	return open(ctx, carrier, cfg, asDialler)
}

// Accept opens the lane's worker side: it waits for hello and answers. Otherwise
// it's as [Dial].
func Accept(ctx context.Context, carrier Carrier, cfg Config) (*Lane, error) {
	return open(ctx, carrier, cfg, asAcceptor)
}

func newLane(carrier Carrier, cfg Config, dialled bool, peer Limits) *Lane {
	l := &Lane{
		carrier: carrier, cfg: cfg, dialled: dialled, own: cfg.Limits.own(), peer: peer,
		wake: make(chan struct{}, 1), done: make(chan struct{}), closedChan: make(chan struct{}),
		calls: map[uint64]*outbound{}, served: map[uint64]*Inbound{}, pongWaiters: map[uint64]chan time.Duration{},
		nextID: 2, credit: int64(peer.LaneWindow),
	}
	if dialled {
		l.nextID = 1
	}
	l.in = inbox{window: int64(l.own.LaneWindow), balance: int64(l.own.LaneWindow)}
	l.nonBlocking, _ = carrier.(nonBlocking)
	close(l.closedChan)
	return l
}

// Agent is the name that the other side has sent.
func (l *Lane) Agent() string { return l.agent }

// Run reads and writes until the lane ends or ctx is done, and owns every
// goroutine of the lane. It closes the carrier, and returns after the last Serve
// has returned: why the lane ended, or nil when that was ctx.
func (l *Lane) Run(ctx context.Context) error {
	// A handler is cancelled only once the lane has ended. Its answer to that would hide the end from the other side.
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	l.serving.Go(func() { l.fail(l.read(inner)) })
	l.serving.Go(func() { l.failWrite(l.write()) })
	defer closeAll(l.sharing)
	if l.loans != nil {
		l.serving.Go(l.trimArenas)
	}
	if l.claims != nil {
		l.serving.Go(l.watchClaims)
	}
	select {
	case <-ctx.Done():
		l.fail(errdefs.Wrap(errdefs.Cancelled, context.Cause(ctx), "the lane was closed"))
	case <-l.done:
	}
	if err := l.carrier.Close(); err != nil && l.cfg.Logger != nil {
		l.cfg.Logger.Debug("closing the lane's carrier", "error", err)
	}
	defer context.AfterFunc(ctx, cancel)()
	l.serving.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return l.Err()
}

// Drain tells the other side that no new calls are taken. Those that come all the same are
// ended with draining. It doesn't block, and it doesn't end this side's calls.
func (l *Lane) Drain() {
	l.mu.Lock()
	if !l.draining {
		l.draining, l.writer.drain = true, true
	}
	l.mu.Unlock()
	signal(l.wake)
}

// ShowLog tells the other side which of its log lines are shown: those of the level and above.
// It doesn't block.
func (l *Lane) ShowLog(level string) {
	l.mu.Lock()
	if !l.ended {
		l.writer.logLevel = level
	}
	l.mu.Unlock()
	signal(l.wake)
}

// Done is closed when the lane has ended.
func (l *Lane) Done() <-chan struct{} { return l.done }

// Err says why the lane ended; nil before.
func (l *Lane) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// failWrite is fail for the error of a write. A worker that has died may have left results in
// the socket, so the reader gets time to take them and to find the end itself.
func (l *Lane) failWrite(cause error) {
	if cause != nil && (l.claims != nil || l.spool != nil) {
		l.pause(lastReads)
	}
	l.fail(cause)
}

// lastReads bounds that time, for a worker that has closed only its reading side.
const lastReads = 250 * time.Millisecond

// fail ends the lane, all open calls and all waits.
func (l *Lane) fail(cause error) {
	l.mu.Lock()
	if l.ended || cause == nil {
		l.mu.Unlock()
		return
	}
	l.ended, l.err = true, carrierError(cause)
	l.mu.Unlock()
	l.Recall()
	l.mu.Lock()
	l.lost = l.openCalls()
	all := l.endAll()
	waiters := l.pongWaiters
	l.pongWaiters = nil
	l.mu.Unlock()
	for _, e := range all {
		e.fire()
	}
	for _, w := range waiters {
		close(w)
	}
	close(l.done)
}

func (l *Lane) endAll() []effects {
	all := make([]effects, 0, len(l.calls)+len(l.served))
	for _, c := range l.calls {
		if c.cause == nil {
			c.err = l.endOfCall(l.err, c.sent, c.at)
		}
		all = append(all, effects{ready: c.ready, room: c.room, done: l.finish(c)})
	}
	cause := errdefs.Wrap(errdefs.Cancelled, l.err, "the lane to the %s ended", l.other())
	for _, in := range l.served {
		if in.cause == nil {
			in.cause = cause
		}
		in.ended = true
		in.out.clear()
		in.in.close()
		all = append(all, effects{ready: in.ready, room: in.room, stop: in.stop, cause: cause})
	}
	clear(l.served)
	l.writer.clear()
	l.alarm.stop()
	return all
}

// Ping asks whether the other side still reads. busy is for how long its oldest
// call has been running, zero when it's idle.
func (l *Lane) Ping(ctx context.Context) (busy time.Duration, err error) {
	nonce := l.pings.Add(1)
	answer := make(chan time.Duration, 1)
	l.mu.Lock()
	if l.ended {
		defer l.mu.Unlock()
		return 0, l.err
	}
	l.pongWaiters[nonce] = answer
	l.writer.pings = append(l.writer.pings, nonce)
	l.mu.Unlock()
	signal(l.wake)
	defer l.forget(nonce)
	select {
	case busy, ok := <-answer:
		if !ok {
			return 0, l.Err()
		}
		return busy, nil
	case <-ctx.Done():
		return 0, contextError(ctx, errdefs.Where{})
	}
}

// forget drops a ping that was answered or isn't waited for any more.
func (l *Lane) forget(nonce uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.pongWaiters, nonce)
	l.writer.pings = slices.DeleteFunc(l.writer.pings, func(n uint64) bool { return n == nonce })
}

// busy is for how long the oldest call of the other side has been running here.
func (l *Lane) busy(now time.Time) time.Duration {
	var longest time.Duration
	for _, in := range l.served {
		if !in.started.IsZero() {
			longest = max(longest, now.Sub(in.started))
		}
	}
	return longest
}

const maxFreeChannels = 64

// channel returns a ready channel. A reused one may still hold a signal. That is harmless,
// since a wait always checks the state again.
func (l *Lane) channel() chan struct{} {
	n := len(l.freeChannels)
	if n == 0 {
		return make(chan struct{}, 1)
	}
	ch := l.freeChannels[n-1]
	l.freeChannels = l.freeChannels[:n-1]
	return ch
}

func (l *Lane) recycle(ch chan struct{}) {
	if len(l.freeChannels) < maxFreeChannels {
		l.freeChannels = append(l.freeChannels, ch)
	}
}

// effects are what follows from a change once the lock is released: channels and
// contexts are never touched under it.
type effects struct {
	ready, room, done chan struct{}
	stop              context.CancelCauseFunc
	cause             error   // for stop and orphans
	orphans           []*Call // to cancel
}

func (e *effects) fire() {
	signal(e.ready)
	signal(e.room)
	if e.done != nil {
		close(e.done)
	}
	if e.stop != nil {
		e.stop(e.cause)
	}
	for _, c := range e.orphans {
		c.Cancel(e.cause)
	}
}
