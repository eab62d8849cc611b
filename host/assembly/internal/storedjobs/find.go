package storedjobs

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// Find implements jobs.Stored. The request's id has its caller's prefix already.
func (l *Layer) Find(ctx context.Context, r driver.Request) (jobs.Reader, error) {
	p := access.Of(ctx)
	if err := p.Require(access.Any); err != nil {
		return nil, err
	}
	store, err := l.withJobs(ctx)
	if err != nil {
		return nil, err
	}
	op := calls.OpOf(&r)
	job, err := store.Get(ctx, r.CallID)
	if isBeyond(p, job) {
		return nil, access.OutOfReach(r.CallID)
	}
	if op == calls.Cancel && (err == nil || !p.IsClient()) { // An operator can cancel a job that can't be read.
		job, err = l.cancelBy(jobstore.Store.Cancel)(store, ctx, r.CallID)
	}
	if err != nil {
		return nil, err
	}
	if op.GivesState() {
		job.Error, job.WaitsFor = l.failureFor(r.Identity, job), l.waitsFor(job)
		return func(context.Context, func(driver.Message) error) ([]byte, error) { return stateOf(job).Encode(), nil }, nil
	}
	view := l.resultViewOf(r, job)
	return func(ctx context.Context, each func(driver.Message) error) ([]byte, error) {
		f := &follower{layer: l, each: each, view: view, wantsChunks: r.Stream, sent: r.Skip}
		if f.wantsChunks && job.Yields && r.Skip > 0 { // Nothing says which attempt has given the skipped chunks.
			f.source = job.FirstRun
		}
		result, err := store.Await(ctx, r.CallID, func(job jobwire.Job) error { return f.see(ctx, job) })
		if err != nil {
			return nil, err
		}
		return f.end(result)
	}, nil
}

func stateOf(j jobwire.Job) jobs.State {
	return jobs.State{
		Phase: jobs.Phase(j.State), Tool: j.Tool, Progress: (*driver.Progress)(j.Progress), Ended: jobwire.Time(j.Ended), IsStopping: j.IsStopping,
		Stream: j.Yields, Stored: &j,
	}
}
