package storedjobs

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// hostToolShare is how many jobs run host tools at once.
	hostToolShare = 16
	// A node takes as many jobs ahead as it has ended in half of the last window, up to maxAhead. Quick jobs then share the
	// syncs of the store and of their ids, and a long job waits where any node can take it.
	window   = 100 * time.Millisecond
	maxAhead = 128
	// While others call a pool, a node begins at most perCoreBesideCallers of its jobs a second for each core. A job takes the
	// host half a millisecond, so calls keep most of the cores. Of a pause, at most longestSaving counts.
	perCoreBesideCallers = 300
	longestSaving        = 250 * time.Millisecond
	// maxAway bounds the further jobs that a node takes while some of its jobs wait for their sessions, or run on other nodes.
	maxAway = 64
	// slotWait is how long a job waits for its share. One with its session's turn keeps that session's callers waiting.
	slotWait, slotWaitInTurn = time.Second, 100 * time.Millisecond
)

// shares keeps the jobs on this node within their share of each pool's slots.
type shares struct {
	read func() map[string]jobs.Share

	mu     sync.Mutex // guards all below
	byPool map[string]*share
	since  time.Time // the start of this window
}

type share struct {
	size             int
	held             map[string]heldRun // by call id: the runs that this node holds
	slots            map[string]int     // by call id: the calls with a slot, whichever node holds their runs
	waiting          []*waiter
	ended, lastEnded int // in this window, and in the one before

	calls                uint64 // that the pool has received
	ownCalls, otherCalls int64  // those of jobs, and those of others
	hasCallers           bool   // otherCalls has grown in the last window
	allowance            int    // how many more runs may begin in this window beside callers
}

type heldRun struct {
	job           string
	isLastAttempt bool
	since         time.Time // zero for a job without a session
}

type waiter struct {
	id      string
	granted chan struct{}
}

// limits is jobstore.Config.Limits.
func (s *shares) limits() map[string]int {
	s.refresh()
	s.mu.Lock()
	defer s.mu.Unlock()
	limits := map[string]int{"": hostToolShare}
	for pool, p := range s.byPool {
		if p.size > 0 {
			limits[pool] = p.limit()
		}
	}
	return limits
}

func (p *share) limit() int {
	away, ofOthers := 0, len(p.slots)
	for id, run := range p.held {
		if p.slots[id] > 0 {
			ofOthers--
		} else if !run.since.IsZero() && time.Since(run.since) > window {
			away++
		}
	}
	ahead := min(max(p.ended, p.lastEnded)/2, maxAhead)
	limit := max(p.size-ofOthers, 0) + ahead + min(away, maxAway)
	if p.hasCallers {
		return min(limit, len(p.held)+max(p.allowance, 0))
	}
	return limit
}

// refresh begins the next window when it's time, with the pools' present sizes.
func (s *shares) refresh() {
	s.mu.Lock()
	age := time.Since(s.since)
	s.mu.Unlock()
	if age < window {
		return
	}
	sizes := s.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Now()
	for pool := range sizes {
		s.of(pool)
	}
	for pool, p := range s.byPool {
		p.size, p.lastEnded, p.ended = sizes[pool].Slots, int(time.Duration(p.ended)*window/age), 0
		if sizes[pool].Calls < p.calls { // A new pool has that name.
			p.ownCalls, p.otherCalls = 0, 0
		}
		p.calls = sizes[pool].Calls
		otherCalls := int64(p.calls) - p.ownCalls //nolint:gosec // It's a count.
		p.hasCallers, p.otherCalls = otherCalls > p.otherCalls, max(otherCalls, p.otherCalls)
		p.allowance = perCoreBesideCallers * runtime.GOMAXPROCS(0) * int(min(age, longestSaving)) / int(time.Second)
		p.grant()
	}
}

func (s *shares) of(pool string) *share {
	if s.byPool == nil {
		s.byPool = map[string]*share{}
	}
	if s.byPool[pool] == nil {
		s.byPool[pool] = &share{held: map[string]heldRun{}, slots: map[string]int{}}
	}
	return s.byPool[pool]
}

func (s *shares) change(pool string, f func(*share)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.of(pool)
	f(p)
	p.grant()
}

// hold notes a run of this node until end. hasRun counts it for the jobs that are taken ahead.
func (s *shares) hold(job jobwire.Job, id string) (end func(hasRun bool)) {
	pool, run := job.Pool, heldRun{job: job.ID, isLastAttempt: job.Attempt+1 >= job.Attempts}
	if job.Session != "" {
		run.since = time.Now()
	}
	s.change(pool, func(p *share) {
		p.held[id] = run
		p.allowance--
	})
	return func(hasRun bool) {
		s.change(pool, func(p *share) {
			delete(p.held, id)
			if hasRun {
				p.ended++
			}
		})
	}
}

// windowStart returns when the pools' sizes were last read.
func (s *shares) windowStart() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}

// fullSize returns the size of a pool's share on this node, if jobs have all of it; otherwise zero.
func (s *shares) fullSize(pool string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.byPool[pool]; p != nil && len(p.slots) >= p.size {
		return p.size
	}
	return 0
}

// occupy gives a slot to a call that may be running already, also beyond the share.
func (s *shares) occupy(pool, id string) (free func()) {
	s.change(pool, func(p *share) { p.slots[id]++ })
	return func() { s.free(pool, id) }
}

// Running implements jobs.Stored.
func (l *Layer) Running() int {
	l.shares.mu.Lock()
	defer l.shares.mu.Unlock()
	ids := map[string]bool{}
	for _, p := range l.shares.byPool {
		for id := range p.held {
			ids[id] = true
		}
		for id := range p.slots {
			ids[id] = true
		}
	}
	return len(ids)
}

// TakeSlot implements jobs.Stored.
func (l *Layer) TakeSlot(ctx context.Context, pool, id string, hasTurn bool) (free func(), err error) {
	if hasTurn && l.isWithdrawn(ctx, id) {
		return nil, errdefs.New(errdefs.WorkerBusy, "the job was paused or withdrawn while it waited for its session")
	}
	s, w := &l.shares, &waiter{id: id, granted: make(chan struct{})}
	s.refresh()
	wait := slotWait
	s.change(pool, func(p *share) {
		p.ownCalls++
		place := len(p.waiting)
		if hasTurn {
			place, wait = 0, slotWaitInTurn
		}
		p.waiting = slices.Insert(p.waiting, place, w)
	})
	select {
	case <-w.granted:
	case <-time.After(wait):
	case <-ctx.Done():
	}
	s.change(pool, func(p *share) {
		if i := slices.Index(p.waiting, w); i >= 0 {
			p.waiting = slices.Delete(p.waiting, i, i+1)
			err = errdefs.New(errdefs.WorkerBusy, "other jobs have their share of the pool's slots")
		}
	})
	if err != nil {
		return nil, err
	}
	if err := l.refuseHeld(pool, hasTurn); err != nil { // After the grant, so that Awaited and RunningIn see each job that gets past this.
		s.free(pool, id)
		return nil, err
	}
	return func() { s.free(pool, id) }, nil
}

func (s *shares) free(pool, id string) {
	s.change(pool, func(p *share) {
		p.slots[id]--
		if p.slots[id] == 0 {
			delete(p.slots, id)
		}
	})
}

func (p *share) grant() {
	for len(p.waiting) > 0 && (len(p.slots) < p.size || p.slots[p.waiting[0].id] > 0) {
		p.slots[p.waiting[0].id]++
		close(p.waiting[0].granted)
		p.waiting = p.waiting[1:]
	}
}
