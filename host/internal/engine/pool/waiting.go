package pool

import (
	"time"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// recallWaiting sends the calls that wait in the grant's worker back to the queue.
func (g *Grant) recallWaiting() {
	if w := g.member.started(); w != nil {
		w.Recall()
	}
}

// Started tells the grant of its call's run, for TakeBack.
func (g *Grant) Started(run driver.Run) {
	if g.revocable {
		g.run.Store(run)
	}
}

// TakeBack revokes a prefetched call that its worker hasn't begun, and reports whether nothing of the grant's call
// runs any more. A revoked call fares as one that has waited in the queue. TakeBack doesn't block.
func (g *Grant) TakeBack() bool {
	run, ok := g.run.Load().(driver.Run)
	if !ok {
		return false
	}
	g.recallWaiting()
	if !IsDone(run.Done()) {
		return false
	}
	return errdefs.ReasonOf(run.End()) != errdefs.WorkerCrashed // a tool may outlast its lane
}

// mayShareBatch reports whether the grant's worker may be running a batch that a caller waits for.
func (g *Grant) mayShareBatch() bool {
	w := g.member.started()
	return w != nil && g.worker.Description().BatchSlots > 0 && w.RunsWantedCall()
}

// TimeLeft is how long a run may still take by its tool's own limit, after it has had its slot for ran.
// Once no time is left, a kill for this run counts as the worker's failure. One goroutine calls it.
//
// A call that waits for a batch has a slot, too. Its time counts from when it's first seen running.
func (g *Grant) TimeLeft(run driver.Run, limit, ran time.Duration) time.Duration {
	isWaiting := run.IsWaiting()
	if isWaiting || g.wasWaiting {
		g.waitedFor = ran
	}
	g.wasWaiting = isWaiting
	if isWaiting {
		return limit / looksPerLimit
	}
	left := limit - (ran - g.waitedFor)
	g.overran = left <= 0
	return left
}

// looksPerLimit is how often TimeLeft is asked within a tool's limit, while a call waits for a batch.
const looksPerLimit = 8
