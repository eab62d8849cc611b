package snakepittest

import (
	"context"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/internal/doors/inprocess"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// RunJobs runs each queued job once, whatever its time, and blocks until all have ended. They run one after the other, in
// the order of their due times, and each after those that it needs. A repeating job is queued again, and a job that is submitted meanwhile waits for the next
// RunJobs. It returns the errors of the runs that have failed.
func (h *Host) RunJobs(ctx context.Context) error { return h.jobs.RunAll(ctx) }

// JobArgs decodes the arguments of a submitted job into out. [snakepit.Jobs] lists the jobs. Errors: call_not_found.
func (h *Host) JobArgs(id string, out any) error {
	args, err := h.jobs.Args(id)
	if err != nil {
		return err
	}
	return values.Decode(args, out)
}

// serveJobs is inprocess.Caller.Jobs.
func (h *Host) serveJobs(ctx context.Context, tool string, in, out any, opts ...snakepit.CallOption) error {
	if tool == snakepit.ResultTool {
		return h.result(ctx, in, out, opts)
	}
	return h.askJobs(ctx, in, out, snakepit.Apply(opts))
}

func (h *Host) askJobs(ctx context.Context, in, out any, o snakepit.CallOptions) error {
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "before the host was asked")
	}
	var request jobwire.Request
	if err := convert(in, &request); err != nil {
		return err
	}
	answer, err := h.jobs.Answer(request, o.Declared)
	if err != nil || out == nil {
		return err
	}
	return convert(answer, out)
}

// result prefers a named call to a job with the same id, unless the arguments ask for a job.
func (h *Host) result(ctx context.Context, in, out any, opts []snakepit.CallOption) error {
	o := snakepit.Apply(opts)
	if wanted, _ := in.(jobwire.ResultOfJob); !wanted.Stored {
		onlyCalls := inprocess.Caller{Engine: h.Engine}
		err := onlyCalls.Call(ctx, snakepit.ResultTool, in, out, opts...)
		if errdefs.ReasonOf(err) != errdefs.CallNotFound || !h.jobs.Has(o.CallID) {
			return err
		}
	}
	if o.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.Timeout)
		defer cancel()
	}
	result, err := h.jobs.Result(ctx, o.CallID, forms.Reader{Declared: o.Declared, Tables: true})
	if err != nil {
		return err
	}
	return snakepit.DecodeResultBy(o.Rules, result, out)
}

// convert passes a value through its encoding, as a connection does.
func convert(from, to any) error {
	encoded, err := values.Encode(from)
	if err != nil {
		return err
	}
	return values.Decode(encoded, to)
}
