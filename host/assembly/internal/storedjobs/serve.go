package storedjobs

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// request is a jobwire.Request, with the call that has carried it.
type request struct {
	jobwire.Request

	caller
	carrier       driver.Request
	isDeclaration bool // the host itself submits a tool's schedule
}

// Serve implements jobs.Stored.
func (l *Layer) Serve(ctx context.Context, r driver.Request) ([]byte, error) {
	req, err := decodeRequest(r.Payload)
	if err != nil {
		return nil, err
	}
	who, err := callerOf(ctx, r.Identity)
	if err != nil {
		return nil, err
	}
	if err := l.checkReach(ctx, who.principal, req); err != nil {
		return nil, err
	}
	return l.answer(ctx, request{Request: req, caller: who, carrier: r})
}

// ServeWorker implements jobs.Stored.
func (l *Layer) ServeWorker(ctx context.Context, pool, caller string, inv driver.Invocation) ([]byte, error) {
	req, err := decodeRequest(inv.Payload)
	if err != nil {
		return nil, err
	}
	if !slices.Contains([]jobwire.Op{jobwire.Submit, jobwire.SubmitMany, jobwire.Get, jobwire.Cancel, jobwire.ReadNeeded}, req.Op) {
		return nil, errdefs.New(errdefs.PermissionDenied, "a tool may only submit, get and cancel jobs, and read those that its job needs")
	}
	if req.Job != nil {
		req.Job.Caller = cmp.Or(req.Job.Caller, caller)
	}
	who := l.callerOfWorker(worker{pool: pool, session: string(inv.Session), call: inv.ID}, req.Identity)
	if err := l.checkReachOfTool(ctx, who, req); err != nil {
		return nil, err
	}
	// A worker that gives only one form gives this one. A token may read its job's result, so that is the declared form.
	carrier := driver.Request{Metadata: inv.Metadata, Tables: who.owner == "", Declared: who.owner != "", Caller: string(inv.Session)}
	return l.answer(ctx, request{Request: req, caller: who, carrier: carrier})
}

// decodeRequest refuses a field of a later version, which may say that a job mustn't run yet.
func decodeRequest(payload []byte) (req jobwire.Request, err error) {
	if err := values.DecodeStrict(payload, &req); err != nil {
		return req, errdefs.Wrap(errdefs.InvalidArguments, err, "this host doesn't understand the request for jobs")
	}
	return req, nil
}

func (l *Layer) answer(ctx context.Context, r request) ([]byte, error) {
	answer, err := l.act(ctx, r)
	if err != nil {
		return nil, err
	}
	return values.Encode(answer)
}

func (l *Layer) act(ctx context.Context, r request) (any, error) {
	switch r.Op {
	case jobwire.Submit, jobwire.Prepare:
		return l.submit(ctx, r)
	case jobwire.SubmitMany:
		return l.submitMany(ctx, r)
	case jobwire.Defer:
		return l.deferCall(ctx, r)
	case jobwire.Get:
		return l.onJob(ctx, r, jobstore.Store.Get)
	case jobwire.Read:
		return l.record(ctx, r)
	case jobwire.ReadNeeded:
		return l.needed(ctx, r)
	case jobwire.Cancel:
		if r.WithNeeds {
			return l.onJob(ctx, r, l.cancelBy(jobstore.Store.CancelWithNeeds))
		}
		return l.onJob(ctx, r, l.cancelBy(jobstore.Store.Cancel))
	case jobwire.Retry:
		return l.onJob(ctx, r, l.retryFor(r.caller))
	case jobwire.RunNow:
		return l.onJob(ctx, r, l.runNowFor(r.caller))
	case jobwire.List:
		return l.list(ctx, r)
	case jobwire.Summarize:
		return l.operate(ctx, r)
	case jobwire.CancelAll:
		return l.audited(ctx, r, "CancelJobs", l.changeAll)
	case jobwire.RetryAll:
		return l.audited(ctx, r, "RetryJobs", l.changeAll)
	case jobwire.Delete:
		return l.audited(ctx, r, "DeleteJob", l.deleteOne)
	case jobwire.DeleteAll:
		return l.audited(ctx, r, "DeleteJobs", l.deleteAll)
	case jobwire.Pause:
		return l.audited(ctx, r, "PauseJobs", l.operate)
	case jobwire.Resume:
		return l.audited(ctx, r, "ResumeJobs", l.operate)
	}
	return nil, errdefs.New(errdefs.Unimplemented, "this host can't do %q with jobs", names.Cut(string(r.Op)))
}

// audited records what an operator has asked for.
func (l *Layer) audited(ctx context.Context, r request, action string, act func(context.Context, request) (any, error)) (any, error) {
	answer, err := act(ctx, r)
	if r.principal.Has(access.Operate) {
		l.cfg.Audit(ctx, action, r.Request, err)
	}
	return answer, err
}

type jobAction func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error)

func (l *Layer) onJob(ctx context.Context, r request, action jobAction) (jobwire.Job, error) {
	store, err := l.withJobs(ctx)
	if err != nil {
		return jobwire.Job{}, err
	}
	job, err := action(store, ctx, r.id(r.ID))
	return l.view(r.caller, job), err
}

func (l *Layer) cancelBy(cancel jobAction) jobAction {
	return func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error) {
		if err := l.refuseDeclared(id); err != nil {
			return jobwire.Job{}, err
		}
		job, err := cancel(store, ctx, id)
		if err == nil {
			l.pauses.pardon(job)
		}
		return job, err
	}
}

// retryFor checks the caller's rights again, since a token with that name may be a narrower one by now.
func (l *Layer) retryFor(who caller) jobAction {
	return func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error) {
		job, err := store.Get(ctx, id)
		if err != nil {
			return job, err
		}
		if err := l.admitAgain(who, job); err != nil {
			return jobwire.Job{}, err
		}
		if err := l.newRetryCheck(store, who).refusal(ctx, job); err != nil {
			return jobwire.Job{}, err
		}
		return store.Retry(ctx, id)
	}
}

// runNowFor needs the caller's right to call the job's tool.
func (l *Layer) runNowFor(who caller) jobAction {
	return func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error) {
		job, err := store.Get(ctx, id)
		if err != nil {
			return job, err
		}
		if err := l.admitAgain(who, job); err != nil {
			return jobwire.Job{}, err
		}
		return store.RunNow(ctx, id)
	}
}

func (l *Layer) admitAgain(who caller, job jobwire.Job) error {
	return who.principal.Admit(&driver.Request{Tool: job.Tool, Pool: job.Pool}, l.cfg.Engine.Tools)
}

func (l *Layer) operate(ctx context.Context, r request) (any, error) {
	if !r.principal.Has(access.Operate) || !r.principal.HasPool("") {
		return nil, errdefs.New(errdefs.PermissionDenied, "only an operator of all pools may do this with jobs")
	}
	open := l.existing
	if r.Op == jobwire.Pause {
		open = l.open
	}
	store, err := open(ctx)
	if store == nil {
		return jobwire.Summary{}, err
	}
	if r.Op != jobwire.Summarize {
		if err := store.SetPaused(ctx, r.Op == jobwire.Pause); err != nil {
			return nil, err
		}
	}
	return store.Summary(ctx)
}

// withJobs is existing for a request that names a job.
func (l *Layer) withJobs(ctx context.Context) (jobstore.Store, error) {
	store, err := l.existing(ctx)
	if store == nil && err == nil {
		err = errdefs.New(errdefs.CallNotFound, "this host has no stored jobs")
	}
	return store, err
}
