package httpapi

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/callids"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// keyLook bounds the search for a job with a call's key. Calls go on while the jobs' database is away, and the engine
// refuses those whose keys are reserved.
const keyLook = time.Second

// deferCall answers a call with Prefer: respond-async. The status 202 says that the call is stored.
func (c *toolCall) deferCall(ctx context.Context) error {
	job, err := c.submit(ctx)
	web.LeaveStore(ctx)
	switch {
	case err != nil:
		return err
	case job.ID == "":
		return c.runPatiently(ctx)
	}
	if c.wait > 0 {
		state := c.awaitJob(ctx, jobs.State{ID: job.ID, Phase: jobs.Queued}, c.wait)
		if state.HasEnded() {
			c.w.Header().Set("Content-Location", addressOf(c.r, job.ID))
			return c.writeJob(c.w, c.r, c.request, state)
		}
		if state.Stored != nil {
			job = asNamedBy(access.Of(ctx), *state.Stored)
		}
	}
	c.w.Header().Set("Preference-Applied", "respond-async")
	sendState(c.w, c.r, http.StatusAccepted, job)
	return nil
}

// submit returns a job without an id if the call can't be stored, or repeats an ordinary call.
func (c *toolCall) submit(ctx context.Context) (job jobwire.Job, err error) {
	if len(c.Payload) > jobwire.MaxValue {
		return job, nil
	}
	call := &jobwire.Submission{
		Tool: c.Tool, Args: c.Payload, Pool: c.Pool, Session: string(c.Session), Metadata: c.Metadata, Priority: int(c.Priority),
		Timeout: (c.timeout + time.Microsecond - 1).Microseconds(),
	}
	err = c.askJobs(ctx, jobwire.Request{Op: jobwire.Defer, ID: c.CallID, Job: call}, &job)
	return job, err
}

// runPatiently makes an ordinary call with the time of a job.
func (c *toolCall) runPatiently(ctx context.Context) error {
	metadata := map[string]string{driver.PatientKey: ""}
	maps.Copy(metadata, c.Metadata)
	c.Metadata = metadata
	return c.run(ctx)
}

// runUnlessJob makes a call, or waits for the job that a request with the same key and the preference has made.
func (c *toolCall) runUnlessJob(ctx context.Context) error {
	job := c.jobWithKey(ctx)
	if !job.IsDeferred {
		return c.run(ctx)
	}
	session := driver.SessionID(access.Of(ctx).Own(string(c.Session)))
	pool := cmp.Or(c.Pool, job.Pool)
	if session != "" { // The session decides the pool, and may have moved.
		pool = job.Pool
	}
	if job.Digest != callids.Digest(driver.Request{Tool: c.Tool, Pool: pool, Session: session, Payload: c.Payload}) {
		e := errdefs.New(errdefs.Conflict, "a job with another tool, pool, session or arguments has this key")
		e.Hint = "to repeat that request, send what it sent; give any other call a key of its own"
		return e
	}
	c.Request = driver.Request{Tool: driver.Result, CallID: c.CallID, Named: true, Stream: c.Stream, Declared: true}
	return writeEnd(c.w, c.r, c.request, c.jobs())
}

// jobWithKey returns the zero Job if the store has none, or doesn't answer.
func (c *toolCall) jobWithKey(ctx context.Context) (job jobwire.Job) {
	if c.Named {
		ctx, cancel := context.WithTimeout(ctx, keyLook)
		defer cancel()
		_ = c.askJobs(ctx, jobwire.Request{Op: jobwire.Get, ID: c.CallID}, &job)
	}
	return job
}
