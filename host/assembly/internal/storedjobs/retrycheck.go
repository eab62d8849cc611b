package storedjobs

import (
	"cmp"
	"context"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/tooltypes"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// retryCheck refuses to retry a job if its tool's types have changed since the submission, and the present code would ignore
// or refuse a part of the job's arguments. No deploy checks a job that has ended. A retryCheck serves one request.
type retryCheck struct {
	layer *Layer
	store jobstore.Store
	who   caller
	tools map[toolInPool]presentTool
}

type toolInPool struct{ pool, tool string }

// presentTool is how the present code reads a tool's arguments.
type presentTool struct {
	digest uint64
	change *tooltypes.Change // nil: the tool is missing, or doesn't say what it takes
	err    error             // why the tool couldn't be looked up
}

func (l *Layer) newRetryCheck(store jobstore.Store, who caller) retryCheck {
	return retryCheck{layer: l, store: store, who: who, tools: map[toolInPool]presentTool{}}
}

// retryAll is Store.RetryAll that skips the refused jobs. If it has skipped any, it fails after retrying the others.
func (c retryCheck) retryAll(ctx context.Context, filter jobstore.Filter) (int64, error) {
	var skipped int
	var first error
	spares := filter.Spares
	filter.Spares = func(job jobwire.Job) bool {
		if spares(job) {
			return true
		}
		err := c.refusal(ctx, job)
		if err != nil {
			skipped, first = skipped+1, cmp.Or(first, err)
		}
		return err != nil
	}
	retried, err := c.store.RetryAll(ctx, filter)
	if err != nil || first == nil {
		return retried, err
	}
	e := errdefs.New(errdefs.Conflict, "retried %d of the jobs, and skipped %d; the first: %s", retried, skipped, errdefs.MessageOf(first))
	e.Hint = errdefs.Of(first).Hint
	return retried, e
}

// refusal returns nil for a job in a state that can't be retried, since the store says so itself.
func (c retryCheck) refusal(ctx context.Context, job jobwire.Job) error {
	if job.Pool == "" || (job.State != jobwire.Failed && job.State != jobwire.Cancelled) {
		return nil
	}
	tool := c.toolOf(ctx, job)
	if tool.change == nil {
		return tool.err
	}
	record, err := c.store.Read(ctx, job.ID)
	if err != nil {
		return err
	}
	call, err := decodeCall(record.Args)
	if err != nil || call.Types == tool.digest {
		return err
	}
	if misfit := tool.change.Check(call.Call.Args); misfit != nil {
		return c.errMisfit(job, call, errdefs.Of(misfit).Message)
	}
	return nil
}

// toolOf looks each tool up once.
func (c retryCheck) toolOf(ctx context.Context, job jobwire.Job) presentTool {
	key := toolInPool{job.Pool, job.Tool}
	tool, isKnown := c.tools[key]
	if isKnown {
		return tool
	}
	target, err := c.layer.lookups.Target(ctx, driver.Request{Tool: job.Tool, Pool: job.Pool})
	if err != nil && !isMissing(err) { // A job may wait for a missing tool.
		tool.err = c.who.principal.Redact(ctx, err)
	}
	if takes := c.layer.schemas.of(target.Tool); takes.parameters.Binds() {
		tool.digest, tool.change = takes.digest, tooltypes.ChangeTo(sourceOf(target.Tool))
	}
	c.tools[key] = tool
	return tool
}

func (c retryCheck) errMisfit(job jobwire.Job, call storedCall, why string) error {
	if getsOnlyPublicTexts(c.who.identity) && !call.IsCallers { // This caller may not read the arguments, nor their keys.
		why = "the tool doesn't read all of its arguments"
	}
	e := errdefs.New(errdefs.Conflict, "job %q doesn't fit the present code of %s: %s", names.Cut(c.who.known(job.ID)), job.Tool, why)
	e.Hint = "submit the job anew, or keep a renamed field's old name as an alias"
	return e
}
