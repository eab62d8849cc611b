package carry

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	pollEvery = 5 * time.Millisecond
	// shortCall is the time in which a call is expected to end rather than to be carried.
	shortCall = 100 * time.Millisecond
	// longestTry bounds the time for which all new work is held back for one try to leave.
	longestTry = 2 * time.Second
	// tryEvery is the pause after a try that has failed.
	tryEvery = 2 * time.Second
)

// Departure describes an engine that is to leave its calls to the next host.
type Departure struct {
	// Wait is the time for a call that can't be left.
	Wait time.Duration
	// CanLeave reports whether leaving would harm none of the engine's calls now.
	CanLeave func() bool
}

// Settle blocks until the engine should leave, and has new calls sent to the next host from then on.
// This process serves meanwhile. Settle takes at most twice d.Wait, and reports false if ctx ends first.
func (c *Carrier) Settle(ctx context.Context, d Departure) bool {
	defer c.replaceHold(nil)
	s := settling{Carrier: c, Departure: d, began: time.Now(), heldTools: map[string]bool{}}
	for !s.step(ctx) {
		if !sleep.For(ctx, pollEvery) {
			return false
		}
	}
	close(c.left)
	return true
}

// Finish is Settle for a next host that can't carry calls on. It refuses new calls with draining, and
// blocks until the running calls have ended, for at most wait.
func (c *Carrier) Finish(ctx context.Context, wait time.Duration) {
	c.finishing.Store(true)
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for sleep.For(ctx, pollEvery) {
		if c.Running() == 0 {
			return
		}
	}
}

// settling is the state of one Settle.
type settling struct {
	*Carrier
	Departure

	began     time.Time
	nextTry   time.Time
	heldTools map[string]bool
}

// step reports whether the engine should leave now. All new work is then held back.
func (s *settling) step(ctx context.Context) bool {
	pinned := slices.DeleteFunc(members(&s.calls), func(c *Call) bool { return c.isYoung() || !c.isPinned() })
	switch {
	case s.isOverdue(pinned):
		s.try(ctx)
		return true
	case len(pinned) > 0:
		s.holdSuccessors(pinned)
		return false
	case time.Now().Before(s.nextTry) && !s.isFree():
		return false
	case s.try(ctx):
		return true
	}
	s.holdBack(s.heldTools)
	s.nextTry = time.Now().Add(tryEvery)
	return false
}

func (s *settling) isOverdue(pinned []*Call) bool {
	waited := time.Since(s.began)
	hasTimeLeft := func(c *Call) bool { return time.Since(c.began) < s.Wait }
	return waited >= 2*s.Wait || (waited >= s.Wait && !slices.ContainsFunc(pinned, hasTimeLeft))
}

// holdSuccessors keeps calls that overlap from putting the upgrade off for ever. Once the pinned calls
// from before the upgrade are over, it holds back the new calls of those tools that still have pinned calls.
func (s *settling) holdSuccessors(pinned []*Call) {
	isFromBefore := func(c *Call) bool { return c.began.Before(s.began) }
	if slices.ContainsFunc(pinned, isFromBefore) && time.Since(s.began) < s.Wait {
		return
	}
	for _, c := range pinned {
		if !s.heldTools[c.req.Tool] && calls.OpOf(&c.req).MayRun() {
			s.heldTools = maps.Clone(s.heldTools)
			s.heldTools[c.req.Tool] = true
			s.holdBack(s.heldTools)
		}
	}
}

// try holds all new work back, lets short calls end, and reports whether the rest can be left. A queue
// that is shrinking gets more time, since new calls would wait behind it anyway.
func (s *settling) try(ctx context.Context) bool {
	s.holdBack(nil)
	began := time.Now()
	lastYoung := began
	for time.Since(lastYoung) < shortCall && time.Since(began) < longestTry && sleep.For(ctx, pollEvery) {
		if slices.ContainsFunc(members(&s.calls), (*Call).isYoung) {
			lastYoung = time.Now()
		} else if s.staysFree(ctx) {
			return true
		}
	}
	return s.staysFree(ctx)
}

// staysFree looks twice, since a waiting call may be on its way from its queue to a worker.
func (s *settling) staysFree(ctx context.Context) bool {
	return s.isFree() && sleep.For(ctx, pollEvery) && s.isFree()
}

func (s *settling) isFree() bool {
	return s.requests.Load() == 0 && !slices.ContainsFunc(members(&s.calls), (*Call).isPinned) && s.CanLeave()
}

// isYoung reports whether the call has just come, or just left its queue.
func (c *Call) isYoung() bool { return time.Since(c.began)-time.Duration(c.queued.Load()) < shortCall }

// isPinned reports whether the call is expected to need this process's engine until its end.
func (c *Call) isPinned() bool {
	if c.leg.Load() == nil {
		mayBeginSoon := !driver.IsPatient(&c.req) // A patient call may wait for minutes.
		return !c.req.Resumable || (mayBeginSoon && c.isFragile())
	}
	leg, isOwn := c.Leg().(ownLeg)
	return isOwn && leg.IsRunning() && (c.isFragile() || leg.NeedsHost() || !leg.IsResumable())
}
