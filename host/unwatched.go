package host

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// watchAfter is the least time that an awaited call runs before it gets the goroutine of
// attempt.watch. The call gets the goroutine within twice that time.
const watchAfter = 5 * time.Millisecond

// unwatched are the attempts that have no goroutine yet. Their callers wait in Recv, and see
// the result, a cancel and the deadline themselves. Most are done before anything else that
// watch looks for could matter, and starting a goroutine would wake another thread for each.
//
// There is no lock. The goroutine that takes an attempt out of its place watches or releases it.
type unwatched struct {
	places   [1024]atomic.Pointer[attempt]
	next     atomic.Uint32
	added    chan struct{}   // capacity 1
	stopping <-chan struct{} // the host's
}

// add reports false when the attempt must be watched at once.
func (u *unwatched) add(a *attempt) bool {
	a.unwatchedAt = &u.places[u.next.Add(1)%uint32(len(u.places))]
	if !a.unwatchedAt.CompareAndSwap(nil, a) {
		return false
	}
	u.wake()
	return !pool.IsDone(u.stopping) || !a.leaveUnwatched() // run may have returned
}

func (u *unwatched) wake() {
	select {
	case u.added <- struct{}{}:
	default:
	}
}

// leaveUnwatched takes the attempt out of Host.unwatched, and reports whether it was still there.
func (a *attempt) leaveUnwatched() bool {
	return a.unwatchedAt != nil && a.unwatchedAt.CompareAndSwap(a, nil)
}

// run has attempts watched when they are due, and all of them when the host stops.
func (u *unwatched) run(clock func() time.Duration) {
	defer u.watchBegunBy(math.MaxInt64)
	for {
		select {
		case <-u.added:
		case <-u.stopping:
			return
		}
		now := clock()
		select {
		case <-time.After(watchAfter):
			u.watchBegunBy(now) // an attempt that began later has filled u.added again
		case <-u.stopping:
			return
		}
	}
}

func (u *unwatched) watchBegunBy(at time.Duration) {
	for i := range u.places {
		if a := u.places[i].Load(); a != nil && a.began <= at && a.leaveUnwatched() {
			a.startWatch()
		}
	}
}
