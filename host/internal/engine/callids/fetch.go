package callids

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/host/internal/engine/results"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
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
func (t *Table) collect(ctx context.Context, left leftCall) {
	key := replicated.ClaimKeyOf(left.ID)
	if own := t.kept.Find(key); !keptresults.IsMissing(own) && (own.GetError() == nil || isLaterVerdict(own, left)) {
		return
	}
	if t.isErased(left) {
		t.addEnded(left) //nolint:contextcheck // nothing fetches it
		return
	}
	kept, err := readEnded(ctx, left)
	if err != nil && !keptresults.IsMissing(t.kept.Find(key)) {
		return // two workers may have run an idempotent call, and a result counts before an error
	}
	if kept != nil && isCutShort(err) && !t.engine.Leaving() && t.Claims(ctx, driver.Request{Session: left.Session}) {
		return // The id's claim makes the outcome unknown, and lets an idempotent call run again.
	}
	whole := left.Call
	if kept != nil {
		kept.Chunks = slices.Concat(t.inherit(&whole), kept.GetChunks())
		kept.FirstChunk = whole.FirstChunk
	}
	keep := func() bool { return t.kept.Add(key, kept, time.Until(left.until)) }
	isOwnEnd := ctx.Err() == nil && !calls.Interrupted(err)
	switch {
	case isOwnEnd && err == nil && left.doubt != nil: // Other nodes, the disk and the next host take a kept result for final.
		left.Call, left.collected = whole, kept
		t.addEnded(left) //nolint:contextcheck // a later reader fetches it
		t.engine.Go(func() { t.keepOnceStored(left.doubt, keep) })
	case !isOwnEnd || !keep():
		t.addEnded(left) //nolint:contextcheck // a later reader fetches it
	}
}

// isLaterVerdict reports whether an earlier host has failed a call after its tool had ended, as for its
// checkpoint. The worker knows only the tool's result.
func isLaterVerdict(own *keptresults.Result, left leftCall) bool {
	return own.GetError().GetRan() && left.Run != 0 && own.GetRun() == left.Run
}

// readEnded returns what an ended call gave, and its error.
func readEnded(ctx context.Context, left leftCall) (*keptresults.Result, error) {
	kept := describe(left.Call)
	kept.FirstChunk = left.FirstChunk
	run, err := left.open(ctx)
	if err != nil {
		return nil, driver.Draining() // the worker takes no calls
	}
	defer run.Cancel(context.Canceled)
	for {
		m, err := recvBegun(ctx, run)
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

// addEnded adds a call whose end its worker keeps. It's fetched for its first reader. Of an erased call only the id stays used.
func (t *Table) addEnded(left leftCall) {
	call := left.Call
	call.TTL = time.Until(left.until)
	call.Fetch = func(e *results.Entry) {
		t.engine.Go(func() { t.fetch(left, e) })
	}
	if t.isErased(left) {
		t.keepIDUsed(call)
		return
	}
	t.noteDoubt(left)
	if e, added := t.results.Add(call); added && t.isErased(left) { // Erase has run since the first look.
		t.keepIDUsed(call)
		e.Forget()
	}
}

// fetch reads an ended call from its worker, which needs no slot.
func (t *Table) fetch(left leftCall, e *results.Entry) {
	ctx, cancel := context.WithTimeout(context.Background(), t.cfg.FetchTimeout)
	defer cancel()
	run, err := left.open(ctx)
	if err != nil {
		e.End(nil, t.explainLostResult(calls.HasBegun(err)))
		return
	}
	defer run.Cancel(context.Canceled)
	result, err := t.record(ctx, e, func(ctx context.Context) (driver.Message, error) { return recvBegun(ctx, run) })
	if left.Named && isCutShort(err) && !t.engine.Leaving() {
		err = forRepeats(err)
	}
	e.End(t.unlessDoubted(ctx, left, result, err))
}

func (c leftCall) open(ctx context.Context) (driver.Running, error) {
	if v, isRefused := c.doubt.(verdict); isRefused {
		return nil, v.err
	}
	if c.collected != nil {
		return newReplay(c.collected, c.FirstChunk), nil
	}
	return c.worker.Start(ctx, driver.Invocation{ID: c.ID, Tool: c.Tool, Stream: c.Stream, Resume: true})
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
