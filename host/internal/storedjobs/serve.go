package storedjobs

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
	"github.com/snakepit-go/snakepit/proto/values"
)

const (
	defaultPage = 100
	maxPage     = 1000
)

// request is a jobwire.Request, with the call that has carried it.
type request struct {
	jobwire.Request

	caller
	carrier driver.Request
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
	return l.answer(ctx, request{Request: req, caller: who, carrier: r})
}

// ServeWorker implements jobs.Stored.
func (l *Layer) ServeWorker(ctx context.Context, pool string, inv driver.Invocation) ([]byte, error) {
	req, err := decodeRequest(inv.Payload)
	if err != nil {
		return nil, err
	}
	if req.Op != jobwire.Submit && req.Op != jobwire.Get && req.Op != jobwire.Cancel {
		return nil, errdefs.New(errdefs.PermissionDenied, "a tool may only submit, get and cancel jobs")
	}
	who := l.callerOfWorker(worker{pool: pool, session: string(inv.Session)}, req.Identity)
	// The result may be read by HTTP, so a token's job gives only the fields that its tool declares.
	carrier := driver.Request{Metadata: inv.Metadata, Tables: who.owner == "", Declared: who.owner != ""}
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
	case jobwire.Defer:
		return l.deferCall(ctx, r)
	case jobwire.Get:
		return l.onJob(ctx, r, jobstore.Store.Get)
	case jobwire.Cancel:
		return l.onJob(ctx, r, l.cancelJob)
	case jobwire.Retry:
		return l.onJob(ctx, r, l.retryFor(r.caller))
	case jobwire.List:
		return l.list(ctx, r)
	case jobwire.Summarize:
		return l.operate(ctx, r)
	case jobwire.CancelAll, jobwire.Pause, jobwire.Resume:
		answer, err := l.operate(ctx, r)
		actions := map[jobwire.Op]string{jobwire.CancelAll: "CancelJobs", jobwire.Pause: "PauseJobs", jobwire.Resume: "ResumeJobs"}
		if r.principal.Has(access.Operate) {
			l.cfg.Audit(ctx, actions[r.Op], names.Cut(r.Caller), err)
		}
		return answer, err
	}
	return nil, errdefs.New(errdefs.Unimplemented, "this host can't do %q with jobs", names.Cut(string(r.Op)))
}

type jobAction func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error)

func (l *Layer) onJob(ctx context.Context, r request, action jobAction) (jobwire.Job, error) {
	store, err := l.existing(ctx)
	switch {
	case err != nil:
		return jobwire.Job{}, err
	case store == nil:
		return jobwire.Job{}, errNoJobs()
	}
	job, err := action(store, ctx, r.id(r.ID))
	return l.view(r.caller, job), err
}

func (l *Layer) cancelJob(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error) { //nolint:revive // It's a jobAction.
	job, err := store.Cancel(ctx, id)
	if err == nil {
		l.pauses.pardon(job)
	}
	return job, err
}

// retryFor checks the caller's rights again, since a token with that name may be a narrower one by now.
func (l *Layer) retryFor(who caller) jobAction {
	return func(store jobstore.Store, ctx context.Context, id string) (jobwire.Job, error) {
		job, err := store.Get(ctx, id)
		if err != nil {
			return job, err
		}
		if err := who.principal.Admit(&driver.Request{Tool: job.Tool, Pool: job.Pool}, l.cfg.Engine.Tools); err != nil {
			return jobwire.Job{}, err
		}
		return store.Retry(ctx, id)
	}
}

func (l *Layer) list(ctx context.Context, r request) (jobwire.Page, error) {
	if r.State != "" && !slices.Contains(jobwire.StateNames(), string(r.State)) {
		return jobwire.Page{}, errdefs.New(errdefs.InvalidArguments, "a job is queued, running, done, failed or cancelled, not %q", names.Cut(string(r.State)))
	}
	store, err := l.existing(ctx)
	if asksForOthers := r.Caller != "" && r.Caller != r.owner; store == nil || (asksForOthers && !r.isOperator()) {
		return jobwire.Page{Jobs: []jobwire.Job{}}, err
	}
	filter := jobstore.Filter{State: r.State, Owner: r.owner, Session: r.session(r.Session)}
	if r.isOperator() {
		filter.Owner = l.ownerNamed(ctx, store, r.Caller)
	}
	page, err := store.List(ctx, filter, r.After, min(cmp.Or(max(r.Limit, 0), defaultPage), maxPage))
	for i, job := range page.Jobs {
		page.Jobs[i] = l.view(r.caller, job)
	}
	return page, err
}

func (l *Layer) operate(ctx context.Context, r request) (any, error) {
	switch {
	case !r.principal.Has(access.Operate) || !r.principal.HasPool(""):
		return nil, errdefs.New(errdefs.PermissionDenied, "only an operator of all pools may do this with jobs")
	case r.Op == jobwire.CancelAll && r.Caller == "":
		return nil, errdefs.New(errdefs.InvalidArguments, "name the caller whose jobs are to be cancelled")
	}
	open := l.existing
	if r.Op == jobwire.Pause {
		open = l.open
	}
	store, err := open(ctx)
	switch {
	case store == nil && r.Op == jobwire.CancelAll:
		return jobwire.Count{}, err
	case store == nil:
		return jobwire.Summary{}, err
	case r.Op == jobwire.CancelAll:
		n, err := store.CancelAll(ctx, jobstore.Filter{Owner: l.ownerNamed(ctx, store, r.Caller)}, errdefs.New(errdefs.Cancelled, "an operator has cancelled the job"))
		return jobwire.Count{Jobs: n}, err
	case r.Op != jobwire.Summarize:
		if err := store.SetPaused(ctx, r.Op == jobwire.Pause); err != nil {
			return nil, err
		}
	}
	return store.Summary(ctx)
}

func errNoJobs() error { return errdefs.New(errdefs.CallNotFound, "this host has no stored jobs") }
