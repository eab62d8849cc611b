package httpapi

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/snakepit-go/snakepit/host/access"
	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/arrival"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/host/jsontool"
	"github.com/snakepit-go/snakepit/host/web"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// headerJob has a job's phase. It tells the error of a job from the error of a request for it.
const headerJob = "Snakepit-Job"

func (a API) jobs() jobs.Door {
	if !a.onlyStored {
		return a.Run
	}
	return func(ctx context.Context, r driver.Request, each func(driver.Message) error) error {
		r.Payload, _ = values.Encode(jobwire.ResultOfJob{Stored: true}) // can't fail
		return a.Run(ctx, r, each)
	}
}

// forJobOf returns the API for a request to a job's address. Unless its query says stored=true, a call goes before
// a stored job with the same id.
func (a API) forJobOf(r *http.Request) API {
	a.onlyStored, _ = strconv.ParseBool(r.URL.Query().Get("stored")) // Releases ignore the query, so no value is refused.
	return a
}

// startJob answers a call with Prefer: respond-async.
func (c *toolCall) startJob(ctx context.Context) error {
	if c.CallID == "." || c.CallID == ".." {
		return web.Refusal(http.StatusBadRequest, "the %s %q can't be a part of a job's address", headerKey, c.CallID)
	}
	bounded, cancel := c.bound(ctx)
	defer cancel()
	start := c.Request
	start.Stream, start.MaxJobs = c.yields, limitsOf(ctx).MaxRequests
	job, err := c.jobs().Start(bounded, start)
	if err != nil {
		return err
	}
	job = c.awaitJob(ctx, job, c.wait)
	if c.wait > 0 && job.HasEnded() {
		c.w.Header().Set("Content-Location", addressOf(c.r, job.ID))
		return c.writeJob(c.w, c.r, c.request, job)
	}
	c.w.Header().Set("Preference-Applied", "respond-async")
	writeState(c.w, c.r, http.StatusAccepted, job)
	return nil
}

// getJob answers with a job's state while it runs, and then with what its call would have answered.
func (a API) getJob(w http.ResponseWriter, r *http.Request) error {
	req, err := requestOf(r)
	if err != nil {
		return err
	}
	a = a.forJobOf(r)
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
	a = a.forJobOf(r)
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
	const allChunks = math.MaxInt64
	_ = a.jobs().Read(waiting, job, allChunks, func(driver.Message) error { return nil }) // the state tells how it went
	if now, err := a.jobs().Look(ctx, job.ID); err == nil {
		return now
	}
	return job
}

func (a API) writeJob(w http.ResponseWriter, r *http.Request, req *request, job jobs.State) (err error) {
	w.Header().Set(headerJob, string(job.Phase))
	switch {
	case req.Stream:
		return a.followJob(w, r, req, job)
	case !job.HasEnded():
		writeState(w, r, http.StatusAccepted, job)
		return nil
	case job.Stream:
		err = a.writeChunks(r.Context(), w, job)
	default:
		err = a.jobs().Read(r.Context(), job, 0, func(m driver.Message) error { return writeResult(w, m, req.wanted) })
	}
	switch {
	case err == nil && wasSent(w, r):
		a.jobs().MarkDelivered(r.Context(), job.ID)
	case err != nil && job.Phase == jobs.Cancelled:
		return withStatus(err, http.StatusGone)
	case errdefs.ReasonOf(err) == errdefs.OutcomeUnknown: // A part of the result is lost.
		w.Header().Set(headerJob, string(jobs.Failed))
	}
	return err
}

// wasSent reports whether the connection has taken the whole body that was written.
func wasSent(w http.ResponseWriter, r *http.Request) bool {
	return r.Method != http.MethodHead && http.NewResponseController(w).Flush() == nil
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
	asStream := job
	asStream.Stream = true // The host refuses a call that has gathered its chunks, whose list is no chunk.
	err = a.jobs().Read(ctx, asStream, skip, func(m driver.Message) error {
		if m.Last && skip > 0 && !job.Stream {
			return nil // the client has the result already
		}
		return s.send(m)
	})
	if reason := errdefs.ReasonOf(err); !job.HasEnded() && (reason == errdefs.HostUnreachable || reason == errdefs.Draining) {
		s.allowReconnect()
	}
	if err == nil && skip == 0 && wasSent(w, r) {
		a.jobs().MarkDelivered(ctx, job.ID)
	} else if jobs.PhaseAfter(err) == jobs.Cancelled && ctx.Err() == nil {
		err = withStatus(err, http.StatusGone)
	}
	return s.end(err)
}

// writeChunks answers with the chunks of a job that has ended, as one list.
func (a API) writeChunks(ctx context.Context, w http.ResponseWriter, job jobs.State) error {
	chunks, isResult := []json.RawMessage{}, false
	err := a.jobs().Read(ctx, job, 0, func(m driver.Message) error {
		if len(m.Payload) == 0 {
			return nil
		}
		text, err := jsontool.Result(m.Payload)
		chunks, isResult = append(chunks, text), m.Last
		return err
	})
	if err != nil {
		return err
	}
	if isResult && len(chunks) == 1 { // a plain tool was called with a key, and read as a stream
		return web.WriteJSON(w, chunks[0])
	}
	return web.WriteJSON(w, chunks)
}

func writeState(w http.ResponseWriter, r *http.Request, status int, job jobs.State) {
	w.Header().Set(headerJob, string(job.Phase))
	if job.Stored != nil {
		sendState(w, status, addressOf(r, job.ID), storedJobOf(r, asNamedBy(access.Of(r.Context()), *job.Stored)))
		return
	}
	state := object{"id": job.ID, "state": job.Phase, "tool": job.Tool, "url": addressOf(r, job.ID)}
	if p := job.Progress; p != nil {
		state["progress"] = progressOf(p)
	}
	sendState(w, status, addressOf(r, job.ID), state)
}

func sendState(w http.ResponseWriter, status int, address string, state any) {
	if status == http.StatusAccepted {
		w.Header().Set("Location", address)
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
	e.Hint = "a job belongs to the caller that has started it, and is forgotten result_ttl after its end, or if its host dies before it begins; " +
		"a stored job is forgotten job_ttl after its end"
	return &e
}
