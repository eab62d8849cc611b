package callids

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// arrivalWait is how long a session's calls wait for the next of its announced jobs.
const arrivalWait = 5 * time.Second

// arrivals has the sessions whose jobs are on their way to this node.
type arrivals struct {
	count atomic.Int64 // lets all other calls skip the mutex

	mu        sync.Mutex // guards bySession
	bySession map[driver.SessionID]*arrival
}

type arrival struct {
	over    chan struct{} // closed when no further job is expected
	silence *time.Timer
}

func (a *arrivals) begin(id driver.SessionID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if found := a.bySession[id]; found != nil {
		found.silence.Reset(arrivalWait)
		return
	}
	if a.bySession == nil {
		a.bySession = map[driver.SessionID]*arrival{}
	}
	a.bySession[id] = &arrival{over: make(chan struct{}), silence: time.AfterFunc(arrivalWait, func() { a.end(id) })}
	a.count.Add(1)
}

func (a *arrivals) end(id driver.SessionID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if found := a.bySession[id]; found != nil {
		found.silence.Stop()
		close(found.over)
		delete(a.bySession, id)
		a.count.Add(-1)
	}
}

// prolong notes that a job of the session has come.
func (a *arrivals) prolong(id driver.SessionID) {
	if found := a.find(id); found != nil {
		found.silence.Reset(arrivalWait)
	}
}

func (a *arrivals) find(id driver.SessionID) *arrival {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bySession[id]
}

// AwaitArrivals holds a request back while earlier jobs of its session are on their way to this node.
func (t *Table) AwaitArrivals(ctx context.Context, r *driver.Request) error {
	if t.arrivals.count.Load() == 0 {
		return nil
	}
	found := t.arrivals.find(r.Session)
	if found == nil || calls.OpOf(r) == calls.TakeJob {
		return nil
	}
	select {
	case <-found.over:
		return nil
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while its session's jobs came from another node")
	}
}

// takeAnnouncement answers calls.ExpectJobs and calls.ExpectNoJobs.
func (l *lookup) takeAnnouncement() Reading {
	id := calls.Announced(&l.Request)
	if l.op == calls.ExpectJobs {
		l.arrivals.begin(id)
	} else {
		l.arrivals.end(id)
	}
	return l.answerWith(jobs.State{})
}

// takeMovedJob answers when the job has its place in its session's queue, so that the next job gets behind it.
func (l *lookup) takeMovedJob(a admission) Reading {
	l.arrivals.prolong(l.Request.Session)
	l.inheritJob(a)
	await(l.queueJob(a.run), placeWait)
	return l.answerWith(l.stateOfEntry(a.run.entry))
}
