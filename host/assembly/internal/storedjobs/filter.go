package storedjobs

import (
	"cmp"
	"context"
	"slices"

	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	defaultPage = 100
	maxPage     = 1000
	maxCounted  = 10_000
)

// filterOf narrows a request's filter to the jobs that its caller may see. The store is nil if no job can fit.
func (l *Layer) filterOf(ctx context.Context, r request) (jobstore.Store, jobstore.Filter, error) {
	filter := jobstore.Filter{State: r.State, Owner: r.owner, Session: r.session(r.Session), Tool: r.Tool, Since: r.Since, Until: r.Until}
	filter.IsUnowned = r.principal.IsClient()
	if err := r.CheckFilter(); err != nil {
		return nil, filter, err
	}
	store, err := l.existing(ctx)
	if asksForOthers := r.Caller != "" && r.Caller != r.owner; store == nil || (asksForOthers && !r.isOperator()) {
		return nil, filter, err
	}
	if r.isOperator() {
		filter.Owner = l.ownerNamed(ctx, store, r.Caller)
	}
	if r.Prefix != "" {
		filter.Prefix = r.id(r.Prefix)
	}
	if r.IsRelative && r.Op == jobwire.List && r.isOperator() {
		filter.Prefix, filter.Session, filter.RelativePrefix, filter.RelativeSession = "", "", r.Prefix, r.Session
	}
	return store, filter, nil
}

func (l *Layer) list(ctx context.Context, r request) (jobwire.Page, error) {
	store, filter, err := l.filterOf(ctx, r)
	page := jobwire.Page{Jobs: []jobwire.Job{}}
	if store != nil {
		page, err = store.List(ctx, filter, r.After, min(cmp.Or(max(r.Limit, 0), defaultPage), maxPage))
	}
	page.Jobs = slices.DeleteFunc(page.Jobs, func(job jobwire.Job) bool { return isBeyond(r.principal, job) })
	for i, job := range page.Jobs {
		page.Jobs[i] = l.view(r.caller, job)
	}
	if err != nil || !r.WithTotal {
		return page, err
	}
	total := jobwire.Total{Jobs: len(page.Jobs)}
	if isWhole := r.After == "" && page.Next == ""; store != nil && !isWhole {
		total, err = store.Total(ctx, filter, maxCounted)
		total.Jobs = max(total.Jobs, len(page.Jobs))
	}
	page.Total = &total
	return page, err
}

// changeAll answers jobwire.CancelAll and jobwire.RetryAll.
func (l *Layer) changeAll(ctx context.Context, r request) (any, error) {
	var count jobwire.Count
	store, filter, err := l.filterOf(ctx, r)
	filter.Spares = func(job jobwire.Job) bool { return l.refuseDeclared(job.ID) != nil || isBeyond(r.principal, job) }
	switch {
	case store == nil:
	case r.Op == jobwire.RetryAll:
		filter.State = cmp.Or(filter.State, jobwire.Failed)
		filter.Spares = func(job jobwire.Job) bool { return l.admitAgain(r.caller, job) != nil || isBeyond(r.principal, job) }
		count.Jobs, err = l.newRetryCheck(store, r.caller).retryAll(ctx, filter)
	case r.isOperator():
		count.Jobs, err = store.CancelAll(ctx, filter, errdefs.New(errdefs.Cancelled, "an operator has cancelled the job"))
	default:
		count.Jobs, err = store.CancelAll(ctx, filter, errdefs.New(errdefs.Cancelled, "the job was cancelled"))
	}
	return count, err
}
