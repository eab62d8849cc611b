package callids

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/outcome"
	"github.com/snakepit-go/snakepit/host/results"
	"github.com/snakepit-go/snakepit/internal/claims"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// maxFetches is how many results are read from one worker at a time.
	maxFetches = 64
	// collectWait bounds the time for which a reattached worker gives its results instead of taking calls.
	collectWait = 2 * time.Second
)

// collect takes the end of a named call from the worker that has kept it, so that the result outlives
// that worker. What doesn't come in time or doesn't fit stays with the worker.
func (t *Table) collect(ctx context.Context, call results.Call, expiry time.Time, worker driver.Worker) {
	key := claims.KeyOf(call.ID)
	if own := t.kept.Find(key); !keptresults.IsMissing(own) && own.GetError() == nil {
		return
	}
	kept, err := readEnded(ctx, call, worker)
	if err != nil && !keptresults.IsMissing(t.kept.Find(key)) {
		return // two workers may have run an idempotent call, and a result counts before an error
	}
	t.noteCollected(key, call.Session, expiry)
	whole := call
	if kept != nil {
		kept.Chunks = slices.Concat(t.inherit(&whole), kept.GetChunks())
		kept.FirstChunk = whole.FirstChunk
	}
	isOwnEnd := ctx.Err() == nil && !outcome.Interrupted(err)
	add := t.kept.Add
	if whole.IsJob {
		add = t.kept.AddForJob
	}
	if !isOwnEnd || !add(key, kept, time.Until(expiry)) {
		t.addEnded(call, expiry, worker) //nolint:contextcheck // a later reader fetches it
	}
}

// noteCollected remembers the session of a collected call until its expiry, since a kept result has only its hash. A
// reader may have to wait for that session's checkpoint.
func (t *Table) noteCollected(key claims.Key, id driver.SessionID, expiry time.Time) {
	if id != "" {
		t.collected.Store(key, id)
		time.AfterFunc(time.Until(expiry), func() { t.collected.Delete(key) })
	}
}

func (t *Table) collectedSession(key claims.Key) driver.SessionID {
	v, _ := t.collected.Load(key)
	id, _ := v.(driver.SessionID)
	return id
}

// readEnded returns what an ended call gave, and its error.
func readEnded(ctx context.Context, call results.Call, worker driver.Worker) (*keptresults.Result, error) {
	kept := describe(call)
	kept.FirstChunk = call.FirstChunk
	run, err := worker.Start(ctx, driver.Invocation{ID: call.ID, Tool: call.Tool, Stream: call.Stream, Resume: true})
	if err != nil {
		return nil, driver.Draining() // the worker takes no calls
	}
	defer run.Cancel(context.Canceled)
	for {
		m, err := begunRun{run}.Recv(ctx)
		if err != nil || m.Last {
			kept.Result, kept.Error = m.Payload, errdefs.ToProto(withoutWorker(err))
			return kept, err
		}
		if m.Progress == nil {
			kept.Chunks = append(kept.Chunks, m.Payload)
		}
	}
}

// withoutWorker keeps the later death of a worker from being taken for the end of a call.
func withoutWorker(err error) error {
	if reason := errdefs.ReasonOf(err); reason == errdefs.WorkerCrashed || reason == errdefs.WorkerHung {
		return unknown("the call has run, and the worker that kept its result has died")
	}
	return err
}

// addEnded adds a call whose end its worker keeps until expiry. It's fetched for its first reader.
func (t *Table) addEnded(call results.Call, expiry time.Time, worker driver.Worker) {
	call.TTL = time.Until(expiry)
	call.Fetch = func(e *results.Entry) {
		t.engine.Go(func() { t.fetch(worker, e) })
	}
	t.results.Add(call)
}

// fetch reads an ended call from its worker, which needs no slot.
func (t *Table) fetch(worker driver.Worker, e *results.Entry) {
	ctx, cancel := context.WithTimeout(context.Background(), t.cfg.FetchTimeout)
	defer cancel()
	run, err := worker.Start(ctx, driver.Invocation{ID: e.ID, Tool: e.Tool, Stream: e.Stream, Resume: true})
	if err != nil {
		e.End(nil, t.explainLostResult(outcome.HasBegun(err)))
		return
	}
	defer run.Cancel(context.Canceled)
	e.End(t.record(ctx, e, begunRun{run}.Recv))
}

// explainLostResult turns the refusal of a worker that was stopped into the error of the call whose
// result it had. draining would tell the caller to try again. That is only right while the host leaves
// its workers, since the next host can then ask the same worker.
func (t *Table) explainLostResult(err error) error {
	if errdefs.ReasonOf(err) != errdefs.Draining || t.engine.Leaving() {
		return err
	}
	e := errdefs.New(errdefs.OutcomeUnknown, "the call has run, and the worker that kept its result was replaced before anyone asked for it")
	e.MayHaveRun = true
	return e
}
