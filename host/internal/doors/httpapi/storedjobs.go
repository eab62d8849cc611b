package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"github.com/snakepit-go/snakepit/host/internal/doors/httptool"
	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/jsontool"
	"github.com/snakepit-go/snakepit/proto/values"
)

// storedJob is the state of a stored job in an answer.
type storedJob struct {
	jobwire.View

	URL string `json:"url"`
}

func storedJobOf(r *http.Request, job jobwire.Job) storedJob {
	return storedJob{View: job.View(), URL: addressOf(r, job.ID)}
}

// asNamedBy takes a caller's prefix off a job's id and session.
func asNamedBy(p *access.Principal, job jobwire.Job) jobwire.Job {
	return job.WithoutPrefix(strings.TrimSuffix(p.Own("."), "."))
}

// submitJob answers once the job is on disk.
func (a API) submitJob(w http.ResponseWriter, r *http.Request) error {
	req, err := requestOf(r)
	if err != nil {
		return err
	}
	if len(req.query) > 0 {
		return malformed("a job's plan and arguments belong in the JSON body, not in the query")
	}
	text, err := jsonText(r, web.Body(r))
	if err != nil {
		return err
	}
	body, err := readSubmission(text)
	if err != nil {
		return err
	}
	job, err := body.jobOf(req)
	if err != nil {
		return err
	}
	if err := a.refuseUnoffered(r.Context(), job); err != nil {
		return err
	}
	return a.acceptJob(w, r, jobwire.Request{Op: jobwire.Submit, ID: cmp.Or(body.ID, req.CallID), Job: job})
}

// refuseUnoffered refuses MCP's resources and prompts, as a call does. The host judges every other tool.
func (a API) refuseUnoffered(ctx context.Context, job *jobwire.Submission) error {
	for _, t := range a.Engine.Tools(job.Pool) {
		if t.Name == job.Tool && access.Of(ctx).Sees(t) && !httptool.ToolOf(t.Tool).IsOffered() {
			return errNotOffered(t.Name)
		}
	}
	return nil
}

func (a API) retryJob(w http.ResponseWriter, r *http.Request) error {
	return a.acceptJob(w, r, jobwire.Request{Op: jobwire.Retry, ID: r.PathValue("id")})
}

func (a API) runJob(w http.ResponseWriter, r *http.Request) error {
	return a.acceptJob(w, r, jobwire.Request{Op: jobwire.RunNow, ID: r.PathValue("id")})
}

// acceptJob answers a request that makes a job wait for its run.
func (a API) acceptJob(w http.ResponseWriter, r *http.Request, request jobwire.Request) error {
	var job jobwire.Job
	if err := a.askJobs(r.Context(), request, &job); err != nil {
		return err
	}
	sendState(w, r, http.StatusAccepted, job)
	return nil
}

func (a API) deleteJob(w http.ResponseWriter, r *http.Request) error {
	if err := a.askJobs(r.Context(), jobwire.Request{Op: jobwire.Delete, ID: r.PathValue("id")}, &jobwire.Job{}); err != nil {
		return err
	}
	return web.WriteJSON(w, jobwire.Count{Jobs: 1})
}

func (a API) getRecord(w http.ResponseWriter, r *http.Request) error {
	var record jobwire.Record
	if err := a.askJobs(r.Context(), jobwire.Request{Op: jobwire.Read, ID: r.PathValue("id")}, &record); err != nil {
		return err
	}
	return web.WriteJSON(w, struct {
		jobwire.RecordView

		URL string `json:"url"`
	}{record.View(jsontool.Result), addressOf(r, record.Job.ID)})
}

func (a API) cancelWithNeeds(w http.ResponseWriter, r *http.Request) error {
	var job jobwire.Job
	if err := a.askJobs(r.Context(), jobwire.Request{Op: jobwire.Cancel, ID: r.PathValue("id"), WithNeeds: true}, &job); err != nil {
		return err
	}
	status := http.StatusOK
	if job.Ended == 0 {
		status = http.StatusAccepted
	}
	sendState(w, r, status, job)
	return nil
}

// askJobs sends a request to the host's stored jobs, for the principal of ctx.
func (a API) askJobs(ctx context.Context, request jobwire.Request, answer any) error {
	payload, err := values.Encode(request)
	if err != nil {
		return web.Refusal(http.StatusBadRequest, "the request: %.200v", err)
	}
	err = a.Run(ctx, driver.Request{Tool: jobwire.Tool, Payload: payload, Declared: true}, func(m driver.Message) error {
		if !m.Last {
			return nil
		}
		return values.Decode(m.Payload, answer)
	})
	return err
}
