package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/doors/web"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/arrival"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// headerJob has a job's phase. It tells the error of a job from the error of a request for it.
const headerJob = "Snakepit-Job"

// jobs is the door to stored jobs alone, also if a call has the same id.
func (a API) jobs() jobs.Door {
	return func(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
		r.Payload, _ = values.Encode(jobwire.ResultOfJob{Stored: true}) // can't fail
		return a.Run(ctx, r, each)
	}
}

// getJob answers with a job's state while it runs, and then with what its call would have answered.
func (a API) getJob(w http.ResponseWriter, r *http.Request) error {
	req, err := requestOf(r)
	if err != nil {
		return err
	}
	job, err := a.jobs().Look(r.Context(), req.CallID)
	if err != nil {
		return explainMissing(err)
	}
	if !req.Stream {
		job = a.awaitJob(r.Context(), job, req.wait)
	}
	return a.writeJob(w, r, req, job)
}

func (a API) cancelJob(w http.ResponseWriter, r *http.Request) error {
	job, err := a.jobs().Cancel(r.Context(), r.PathValue("id"))
	if err != nil {
		return explainMissing(err)
	}
	status := http.StatusOK
	if !job.HasEnded() {
		status = http.StatusAccepted
	}
	writeState(w, r, status, job)
	return nil
}

// awaitJob returns a job's state at its end, or after the wait.
func (a API) awaitJob(ctx context.Context, job jobs.State, wait time.Duration) jobs.State {
	if wait <= 0 || job.HasEnded() {
		return job
	}
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_ = a.jobs().Read(waiting, jobs.State{ID: job.ID}, 0, func(driver.Message) error { return nil }) // the state tells how it went
	if now, err := a.jobs().Look(ctx, job.ID); err == nil {
		return now
	}
	return job
}

func (a API) writeJob(w http.ResponseWriter, r *http.Request, req *request, job jobs.State) error {
	w.Header().Set(headerJob, string(job.Phase))
	switch {
	case req.Stream:
		return a.followJob(w, r, req, job)
	case !job.HasEnded():
		writeState(w, r, http.StatusAccepted, job)
		return nil
	}
	err := a.jobs().Read(r.Context(), jobs.State{ID: job.ID}, 0, func(m driver.Message) error { return writeResult(w, m, req.wanted) })
	if err != nil && job.Phase == jobs.Cancelled {
		return withStatus(err, http.StatusGone)
	}
	return err
}

// followJob sends a job's events from its beginning, or after the last event that the client has.
func (a API) followJob(w http.ResponseWriter, r *http.Request, req *request, job jobs.State) error {
	last := r.Header.Get(headerLastEvent)
	if last == lastEvent {
		return refuseReconnect(w, r)
	}
	skip, err := strconv.ParseUint("0"+last, 10, 63)
	if err != nil {
		return web.Refusal(http.StatusBadRequest, "%s must be the number of chunks that the client has", headerLastEvent)
	}
	const untilTheJobEnds = 365 * 24 * time.Hour
	ctx, cancel := context.WithTimeout(r.Context(), untilTheJobEnds)
	defer cancel()
	s := newEventStream(w, req.wanted, numbering{isOn: true, chunks: skip})
	_ = s.write("alive", struct{}{}) // An EventSource can't read an error that comes as a status.
	err = a.jobs().Read(ctx, jobs.State{ID: job.ID, Stream: true}, skip, func(m driver.Message) error {
		if m.Last && skip > 0 && !job.Stream {
			return nil // the client has the result already
		}
		return s.send(m)
	})
	if reason := errdefs.ReasonOf(err); !job.HasEnded() && (reason == errdefs.HostUnreachable || reason == errdefs.Draining) {
		s.allowReconnect()
	}
	if jobs.PhaseAfter(err) == jobs.Cancelled && ctx.Err() == nil {
		err = withStatus(err, http.StatusGone)
	}
	return s.end(err)
}

func writeState(w http.ResponseWriter, r *http.Request, status int, job jobs.State) {
	sendState(w, r, status, asNamedBy(access.Of(r.Context()), *job.Stored))
}

// sendState answers with a job that has its caller's names.
func sendState(w http.ResponseWriter, r *http.Request, status int, job jobwire.Job) {
	state := storedJobOf(r, job)
	w.Header().Set(headerJob, string(job.State))
	if status == http.StatusAccepted {
		w.Header().Set("Location", state.URL)
		w.Header().Set("Retry-After", "1")
	}
	w.Header().Set("Content-Type", typeJSON)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(state) // the client may have left
}

func addressOf(r *http.Request, id string) string {
	return arrival.Base(r) + "/v1/jobs/" + url.PathEscape(id)
}

func explainMissing(err error) error {
	if errdefs.ReasonOf(err) != errdefs.CallNotFound {
		return err
	}
	e := *errdefs.Of(err)
	e.Hint = "a job belongs to the caller that has submitted it, and is forgotten job_ttl after its end; a call with an " + headerKey +
		" is no job, and its result is at /v1/results/KEY"
	return &e
}
