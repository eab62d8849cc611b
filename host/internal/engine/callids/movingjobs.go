package callids

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// A waiting job follows its session to the next owner. That node replaces the job's claim in one write. So
// the id is never free, and only one node gets the job, however often it's sent.

// followsSession reports whether err has refused a waiting job that its session's owner must run. Such a
// job counts as accepted from then on, because a new start would overtake the jobs before it.
func (r *namedRun) followsSession(err error) bool {
	if r.table.cfg.Nodes == nil || r.Request.Session == "" || !r.isJob() || !r.isQueued.Load() || errdefs.MayHaveRun(err) {
		return false
	}
	if errdefs.ReasonOf(err) == errdefs.SessionMoved {
		r.answer.Store(accepted)
		return true
	}
	return errdefs.ReasonOf(err) == errdefs.Fenced && r.answer.Load() == accepted
}

// move blocks until the session's owner has the job, or the job has ended here.
func (r *namedRun) move() {
	r.isMoving.Store(true)
	ctx, cancel := context.WithDeadline(context.Background(), r.Deadline)
	defer cancel()
	ctx, release := r.table.engine.UntilStopping(ctx)
	defer release()
	for _, other := range r.table.waitingJobs(r.Request.Session) {
		if other.place < r.place {
			other.awaitEnd(ctx)
		}
	}
	if err := r.send(ctx); err != nil {
		r.endMove.Do(func() { r.endUnstarted(r.table.engine.Explain(err)) })
		return
	}
	r.leave()
	if r.isCancelled.Load() {
		r.passCancelOn(ctx)
	}
}

// send offers the job to its session's owner until that node has answered.
func (r *namedRun) send(ctx context.Context) error {
	request := calls.AsMovedJob(r.Request, r.ticket)
	mayHaveArrived := false
	for ctx.Err() == nil {
		if r.isCancelled.Load() && !mayHaveArrived {
			return errdefs.New(errdefs.Cancelled, "the job was cancelled")
		}
		err := r.table.engine.SendJob(ctx, request)
		if err == nil {
			return nil
		}
		mayHaveArrived = mayHaveArrived || errdefs.MayHaveRun(err)
		isPassing := calls.Interrupted(err) || errdefs.ReasonOf(err) == errdefs.NoQuorum
		mayRunTwice := mayHaveArrived && r.ticket == 0 // only a claim keeps two nodes from taking the job
		if !isPassing || mayRunTwice {
			return calls.AfterEarlierRuns(err, mayHaveArrived)
		}
		sleep.For(ctx, recheckAfter)
	}
	return calls.AfterEarlierRuns(errdefs.Ended(ctx, "while the job followed its session to another node"), mayHaveArrived)
}

// leave ends the run of a job that another run has taken over. The claim is that run's now.
func (r *namedRun) leave() {
	r.endMove.Do(func() {
		r.remove()
		r.entry.Forget()
		r.entry.End(nil, calls.JobMoved())
	})
}

// passCancelOn cancels a job that was on its way to another node when its cancel came.
func (r *namedRun) passCancelOn(ctx context.Context) {
	request := calls.Ask(calls.Cancel, r.Request.CallID)
	reading, err := r.table.Open(ctx, Caller{Request: request, Deadline: r.Deadline, Whole: ctx})
	if err == nil { // Otherwise the job's state tells its caller that it goes on.
		reading.Cancel(context.Canceled)
	}
}

func (r *namedRun) awaitEnd(ctx context.Context) (hasEnded bool) {
	select {
	case <-r.entry.Ended():
		return true
	case <-ctx.Done():
		return false
	}
}

// waitingJobs lists a session's jobs that no worker has yet, the oldest first.
func (t *Table) waitingJobs(id driver.SessionID) (waiting []*namedRun) {
	for _, value := range t.runs.Range {
		run, _ := value.(*namedRun)
		if run.Request.Session == id && run.hasEntry.Load() && run.isQueued.Load() && run.isJob() {
			waiting = append(waiting, run)
		}
	}
	slices.SortFunc(waiting, func(a, b *namedRun) int { return cmp.Compare(a.place, b.place) })
	return waiting
}

// movingRun returns the run of a job that this node is sending away, or nil.
func (t *Table) movingRun(id string) *namedRun {
	found, _ := t.runs.Load(id)
	if run, _ := found.(*namedRun); run != nil && run.isMoving.Load() {
		return run
	}
	return nil
}

// AnnounceJobs has a session's next owner hold the session's new calls back, if jobs wait here. It's called
// just before the session moves. The caller then calls finish with the move's error. After a move, finish
// blocks until the jobs have left, or its context ends.
func (t *Table) AnnounceJobs(ctx context.Context, id driver.SessionID, node string) (finish func(context.Context, error)) {
	isAnnounced := len(t.waitingJobs(id)) > 0
	over := make(chan struct{})
	if isAnnounced {
		t.tell(ctx, node, id, calls.ExpectJobs)
	} else {
		t.unannounced.Store(id, over)
	}
	return func(ctx context.Context, err error) {
		defer close(over)
		defer t.unannounced.CompareAndDelete(id, over)
		if err == nil {
			t.awaitDeparture(ctx, id)
		}
		if isAnnounced {
			t.tell(context.WithoutCancel(ctx), node, id, calls.ExpectNoJobs)
		}
	}
}

// awaitUnannouncedMove delays the answer to a job that has come during a move. The next owner doesn't expect
// that job, so its caller's next call would overtake it.
func (t *Table) awaitUnannouncedMove(id driver.SessionID) {
	found, _ := t.unannounced.Load(id)
	if over, isMoving := found.(chan struct{}); isMoving {
		await(over, arrivalWait)
	}
}

// awaitDeparture blocks while a session's jobs leave. It gives up when a job doesn't get away in time.
func (t *Table) awaitDeparture(ctx context.Context, id driver.SessionID) {
	for _, run := range t.waitingJobs(id) {
		bounded, cancel := context.WithTimeout(ctx, arrivalWait)
		hasLeft := run.awaitEnd(bounded)
		cancel()
		if !hasLeft {
			return
		}
	}
}

// tell sends an announcement. That only keeps calls in order, so a failure is ignored.
func (t *Table) tell(ctx context.Context, node string, id driver.SessionID, op calls.Op) {
	ctx, cancel := context.WithTimeout(ctx, lookupWait)
	defer cancel()
	r := calls.Announce(op, id)
	if run, _, err := t.cfg.Nodes.Peers.Open(ctx, node, driver.Forwarded{Request: r, ID: r.CallID, From: t.cfg.Node}); err == nil {
		run.Cancel(context.Canceled)
	}
}
