package callids

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// These actions come before and after the jobs of a session that moves. The request's id is the session's.
const (
	expectJobs   driver.JobAction = "expect"
	expectNoJobs driver.JobAction = "expect none"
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
	if _, isMove := movedTicket(r.Job); found == nil || isMove {
		return nil
	}
	select {
	case <-found.over:
		return nil
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while its session's jobs came from another node")
	}
}

// takeAnnouncement answers a request with the action expectJobs or expectNoJobs.
func (l *lookup) takeAnnouncement() Reading {
	id := driver.SessionID(l.Request.CallID)
	if l.Request.Job == expectJobs {
		l.arrivals.begin(id)
	} else {
		l.arrivals.end(id)
	}
	return l.answerWith(jobs.State{})
}

// expectMovedJob turns the request into the start of a job that replaces the claim with a ticket.
func (l *lookup) expectMovedJob(ticket uint64) {
	l.Request.Job = driver.JobStart
	l.isMove, l.movedTicket = true, ticket
	l.placed = jobs.NewPlaced()
	l.Whole = jobs.WithPlaced(l.Whole, l.placed)
}

// queueMovedJob takes a job from another node. No limit refuses the job, since it was accepted there. The
// answer comes when the job has its place in its session's queue, so that the next job gets behind it.
func (l *lookup) queueMovedJob(a admission) Reading {
	run := a.run
	run.answer.Store(accepted)
	a.reading.Cancel(context.Canceled) // Nobody reads here.
	l.arrivals.prolong(run.Request.Session)
	l.jobs.count(run.Request)
	l.waiting.count(run.Request)
	l.engine.Go(func() {
		defer l.jobs.remove(run.Request)
		l.runJob(run)
	})
	select {
	case <-l.placed.Done:
	case <-run.ctx.Done():
	case <-time.After(lookupWait):
	}
	return l.answerWith(l.stateOfEntry(run.entry))
}
