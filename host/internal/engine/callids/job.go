package callids

import (
	"context"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// refusalWait is how long the start of a job waits for a refusal, such as that of wrong arguments.
	refusalWait = 100 * time.Millisecond
	// cancelWait is how long a cancel waits for its job's end.
	cancelWait = lookupWait / 2
	// placeWait is how long an inherited job waits for the job before it to reach its session's queue.
	placeWait = 2 * time.Second
)

// The values of namedRun.answer.
const (
	unanswered int32 = iota
	accepted         // its caller was told that the job exists, so the id is never freed
	refused          // the id was freed first
)

// Jobs counts the unfinished jobs on this node.
func (t *Table) Jobs() int { return int(t.jobs.Load()) }

// startJob runs a new call in the background, and answers with its state.
func (l *lookup) startJob(a admission) (Reading, error) {
	run := a.run
	a.reading.Cancel(context.Canceled) // this caller reads nothing
	if err := l.admitJob(run.Request); err != nil {
		run.Cancel()
		run.free(err)
		return Reading{}, err
	}
	l.queueJob(run)
	await(run.entry.Ended(), refusalWait)
	l.awaitUnannouncedMove(run.Request.Session)
	run.answer.CompareAndSwap(unanswered, accepted)
	if run.answer.Load() == refused {
		<-run.entry.Ended()
		_, err := run.entry.Outcome()
		return Reading{}, err
	}
	return l.answerWith(l.stateOfEntry(run.entry)), nil
}

// admitJob counts a new job and its arguments, or fails with rate_limited.
func (t *Table) admitJob(r driver.Request) error {
	err := t.waiting.take(r)
	if err == nil {
		t.jobs.Add(1)
	}
	return err
}

// inheritJob is admitJob for a job that another node or the last host has accepted. No limit refuses it.
func (t *Table) inheritJob(a admission) {
	a.run.answer.Store(accepted)
	a.reading.Cancel(context.Canceled) // Nobody reads here.
	t.jobs.Add(1)
	t.waiting.count(a.run.Request)
}

// queueJob runs an admitted or inherited job in the background. The channel is closed when later calls of its
// session can't overtake the job.
func (l *lookup) queueJob(run *namedRun) <-chan struct{} {
	placed := make(chan struct{})
	l.engine.Go(func() { l.runJob(run, sync.OnceFunc(func() { close(placed) })) })
	return placed
}

func (l *lookup) runJob(run *namedRun, notePlaced func()) {
	defer l.jobs.Add(-1)
	call, err := l.Start(sessions.WhenPlaced(run.ctx, notePlaced), run.Detached)
	notePlaced()
	if err != nil {
		run.free(forWaiters(err))
		l.waiting.giveBack(run.Request)
		return
	}
	l.waiting.giveBack(run.Request)
	defer call.Close()
	run.isQueued.Store(false)
	run.hasBegun = !l.inPool
	run.end(l.recordRun(run.ctx, run.entry, call))
}

// recordRun is record for a call that a job's cancel may end. The job then lasts until its tool has stopped,
// so that a caller who sees its end can clean up after the tool.
func (t *Table) recordRun(ctx context.Context, e *results.Entry, call Run) ([]byte, error) {
	result, err := t.record(ctx, e, call.Recv)
	if run := t.runOf(e); err != nil && run != nil && run.isCancelled.Load() {
		t.engine.AwaitStop(call)
	}
	return result, err
}

// await reports whether done was closed in time.
func await(done <-chan struct{}, most time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(most):
		return false
	}
}

// actOnEntry answers an operation on a job for a call that has an entry.
func (l *lookup) actOnEntry(e *results.Entry) Reading {
	if run := l.runOf(e); run != nil && l.op == calls.Cancel {
		run.isCancelled.Store(true)
		run.Cancel()
		await(e.Ended(), cancelWait)
	} else if run != nil && l.op.Owns() {
		run.answer.CompareAndSwap(unanswered, accepted)
	}
	return l.answerWith(l.stateOfEntry(e))
}

func (l *lookup) stateOfEntry(e *results.Entry) jobs.State {
	state := jobs.State{Phase: jobs.Running, Tool: e.Tool, Stream: e.Stream, Progress: e.Progress(), Digest: e.Digest}
	ended, err := e.Outcome()
	if calls.HasJobMoved(err) {
		state.Phase = jobs.Queued
	} else if doubt := l.doubtOf(e.ID); doubt != nil && e.Fetch != nil && !ended {
		if pool.IsDone(doubt.Settled()) {
			state.Phase = jobs.PhaseAfter(doubt.Err())
		}
	} else if ended || e.Fetch != nil { // an entry with Fetch has ended on its worker
		state.Phase = jobs.PhaseAfter(err)
	} else if run := l.runOf(e); run != nil {
		state.IsStopping = run.isCancelled.Load()
		if run.isQueued.Load() {
			state.Phase = jobs.Queued
		}
	}
	return state
}

// actOnKept answers an operation on a job for a call that has ended.
func (l *lookup) actOnKept(kept *keptresults.Result) Reading {
	if l.op == calls.MarkDelivered {
		l.markDelivered(l.Request.CallID, l.key)
	}
	return l.answerWith(l.stateOfKept(kept))
}

func (l *lookup) stateOfKept(kept *keptresults.Result) jobs.State {
	ended := l.kept.Expiry(l.key).Add(-l.cfg.ResultTTL)
	state := jobs.State{Phase: jobs.Done, Tool: kept.GetTool(), Stream: kept.GetStream(), Ended: ended, Digest: kept.GetDigest()}
	if kept.GetDropped() {
		state.Phase = jobs.Failed
	} else if kept.GetError() != nil {
		state.Phase = jobs.PhaseAfter(errdefs.FromProto(kept.GetError()))
	}
	return state
}

func (l *lookup) answerWith(state jobs.State) Reading {
	answer := newReplay(&keptresults.Result{Result: state.Encode()}, 0)
	return Reading{Running: answer, Tool: state.Tool, Place: driver.Place{Node: l.cfg.Node, Home: true}}
}
