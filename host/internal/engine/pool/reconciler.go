package pool

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// sizing is what a pool needs to change its seats.
type sizing struct {
	wake       chan struct{} // holds one token when the reconciler is to look at the pool
	requests   chan request
	ended      chan struct{} // closed when the reconciler has ended
	batches    *startBatches
	launchLine *launchLine
	reloading  chan struct{} // holds one token while a reload is under way

	generation  *atomic.Uint64 // the number of reloads that have begun
	codeVersion *atomic.Uint64 // see CodeVersion
}

// request is a change that another goroutine wants. The reconciler runs it in its own goroutine.
type request func(ctx context.Context, rec *reconciler)

func newSizing() sizing {
	return sizing{
		wake:       make(chan struct{}, 1),
		requests:   make(chan request),
		ended:      make(chan struct{}),
		batches:    newStartBatches(),
		launchLine: newLaunchLine(),
		reloading:  make(chan struct{}, 1),

		generation:  new(atomic.Uint64),
		codeVersion: new(atomic.Uint64),
	}
}

// wakeReconciler has the reconciler look at the pool. It doesn't block.
func (p *Pool) wakeReconciler() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// reconciler is a pool's own goroutine, and the only one that creates and retires seats.
// Growth, shrinking, recycling, reloads and an operator's requests all change one list, so
// one goroutine decides on them, one after the other. No call waits for it, unless there's
// no worker.
type reconciler struct {
	pool   *Pool
	shared *Runtime
	group  *errgroup.Group // runs the goroutines of all seats of the host

	seats        []*seat // in order, without retired ones
	adopted      []*seat // seats of adopted workers and of homes with old sandboxes, which the pool has beside the workers that it wants
	claimed      []*seat // seats of workers that have a session or a call of their own, also beside those
	next         int     // the number of the next seat
	replacements []*replacement
	reload       *reload // nil: none is under way
	load         loadHistory
	recycling    recycleState
	spares       spareState

	followsReadPaths bool // the goroutine for that runs
}

// Run keeps the pool as its configuration wants it, until ctx ends. group runs a goroutine
// for each seat, and waits for them.
func (p *Pool) Run(ctx context.Context, group *errgroup.Group, rt *Runtime) {
	defer close(p.ended)
	rec := &reconciler{pool: p, shared: rt, group: group}
	group.Go(func() error { p.serveLooks(ctx); return nil })
	for _, m := range p.initialMembers() {
		if m.adopted {
			rec.beginAdopted(ctx, m)
		} else {
			rec.open(ctx, &seat{reattached: m, member: m})
		}
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-p.wake:
		case <-timer.C:
		case do := <-p.requests:
			do(ctx, rec)
		case <-ctx.Done():
			rec.close()
			return
		}
		if next := rec.reconcile(ctx, time.Now()); next.set {
			timer.Reset(time.Until(next.at))
		} else {
			timer.Stop()
		}
	}
}

// do has the reconciler run a request, and returns once that has run. stopped is closed
// when the reconcilers have ended.
func (p *Pool) do(ctx context.Context, stopped <-chan struct{}, do request) error {
	done := make(chan struct{})
	run := func(ctx context.Context, rec *reconciler) {
		defer close(done)
		do(ctx, rec)
	}
	select {
	case p.requests <- run:
		<-done
		return nil
	case <-p.ended:
		return driver.Draining()
	case <-stopped:
		return driver.Draining()
	case <-ctx.Done():
		return errdefs.Ended(ctx, "before pool "+p.name+" could be changed")
	}
}

// alarm is the earliest time at which the reconciler must look again.
type alarm struct {
	at  time.Time
	set bool
}

func (a *alarm) before(t time.Time) {
	if !a.set || t.Before(a.at) {
		a.at, a.set = t, true
	}
}

// reconcile brings the seats closer to what the pool wants now.
func (rec *reconciler) reconcile(ctx context.Context, now time.Time) (next alarm) {
	rec.takeClaimed()
	rec.updateReplacements()
	rec.advance(ctx)
	rec.renewSandboxes(ctx, now, &next)
	rec.autoscale(now, &next)
	rec.resizeToWanted(ctx)
	rec.recycle(ctx, now, &next)
	rec.retireUnusedAdopted(now, &next)
	rec.endClaimed(now, &next)
	rec.noteSpareFaults(now)
	rec.keepSpares(ctx, now, &next)
	return next
}

// resizeToWanted opens or retires seats until there are as many as the pool wants. Seats
// that are to replace others don't count.
func (rec *reconciler) resizeToWanted(ctx context.Context) {
	surplus := len(rec.seats) - rec.incoming() - rec.pool.wantedSeats()
	if surplus < 0 && !rec.pool.awaitsStops() {
		for range -surplus {
			rec.open(ctx, &seat{})
		}
	}
	if surplus > 0 {
		for _, s := range rec.removalOrder()[:surplus] {
			rec.pool.allowStay(s)
			rec.retire(s)
		}
	}
}

// open adds a seat.
func (rec *reconciler) open(ctx context.Context, s *seat) {
	rec.seats = append(rec.seats, s)
	rec.begin(ctx, s)
}

// begin gives a seat the next number, and starts the goroutine that keeps a worker in it.
func (rec *reconciler) begin(ctx context.Context, s *seat) {
	seatCtx, retire := context.WithCancel(ctx)
	s.number = rec.next
	s.end = retire
	s.grace = drainBound
	rec.next++
	rec.group.Go(func() error {
		defer retire()
		return rec.pool.keep(ctx, seatCtx, s, rec.shared)
	})
}

// retireSeat ends a seat, unless a call has claimed its worker.
func (rec *reconciler) retireSeat(s *seat, grace time.Duration) {
	if rec.pool.withhold(s) {
		rec.endSeat(s, grace)
	}
}

// endSeat has a seat's worker drained for as long as grace, and stopped.
func (rec *reconciler) endSeat(s *seat, grace time.Duration) {
	isIt := func(o *seat) bool { return o == s }
	rec.seats = slices.DeleteFunc(rec.seats, isIt)
	rec.adopted = slices.DeleteFunc(rec.adopted, isIt)
	rec.claimed = slices.DeleteFunc(rec.claimed, isIt)
	rec.pool.mu.Lock()
	s.retired = true
	s.grace = grace
	rec.pool.mu.Unlock()
	s.end()
}

// retire ends a seat that isn't needed any more. A replacement for its worker is called
// off.
func (rec *reconciler) retire(s *seat) {
	for _, r := range rec.replacements {
		if (r.old == s || r.fresh == s) && !r.tookOver {
			rec.retireSeat(r.fresh, drainBound)
			r.tookOver = true
		}
	}
	rec.retireSeat(s, drainBound)
}

// removalOrder lists the seats by how little they would be missed: first those without a
// worker, then those that are the home of the fewest sessions, then those with the fewest
// calls, then the newest. Seats that are to replace others aren't listed.
func (rec *reconciler) removalOrder() []*seat {
	list := slices.DeleteFunc(slices.Clone(rec.seats), rec.isIncoming)
	slices.Reverse(list)
	p := rec.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	slices.SortStableFunc(list, func(a, b *seat) int {
		return slices.Compare(a.value(), b.value())
	})
	return list
}

// value is what a seat is worth, the weightiest part first; the pool's mutex is held.
func (s *seat) value() []int {
	m := s.member
	if m == nil || m.state != poolstatus.WorkerReady {
		return []int{0}
	}
	return []int{1, m.sessions, m.busy}
}

// close fails everything that waits for the reconciler.
func (rec *reconciler) close() {
	for _, r := range rec.replacements {
		r.finish(driver.Draining())
	}
	if r := rec.reload; r != nil {
		r.stop(driver.Draining())
		close(r.steps)
	}
}

// wanted is how many workers the pool should have.
func (p *Pool) wanted() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.want
}
