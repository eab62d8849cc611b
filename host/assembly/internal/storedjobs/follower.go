package storedjobs

import (
	"bytes"
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// follower gives one reader a job's progress and chunks. It takes them from the running attempt as far as that still has them, and
// the rest from the stored result. So no reader holds a job up. The chunks of an attempt that has failed last as long as its call's result.
type follower struct {
	layer       *Layer
	each        func(driver.Message) error
	view        resultView
	wantsChunks bool
	yields      bool // the result is a list of chunks

	sent     uint64 // how many chunks the reader has
	source   string // the attempt that has given chunks; empty: none has
	isLive   bool   // the attempt itself has reported progress, which is newer than the stored one
	reported driver.Progress
}

// see is called at each look at the job. It blocks while the job's attempt can be read.
func (f *follower) see(ctx context.Context, job jobwire.Job) error {
	f.yields = job.Yields
	if f.source != "" && job.Run != f.source && job.OutcomeOf != f.source {
		e := errdefs.New(errdefs.Conflict, "the job has run anew, so the earlier chunks may be those of another attempt")
		e.Hint = "drop the chunks, and follow the job again from its beginning"
		return e
	}
	if attempt := attemptToRead(job); f.wantsChunks && attempt != "" && f.layer.lookups.KnowsCall(jobs.RunID(attempt)) {
		if err := f.readAttempt(ctx, attempt); err != nil {
			return err
		}
	}
	if job.Progress == nil || f.isLive {
		return nil
	}
	return f.report(driver.Progress(*job.Progress))
}

// attemptToRead returns the attempt whose call has what the store lacks; empty: none. Of a repeating job, the reader gets the
// last run that has ended.
func attemptToRead(job jobwire.Job) string {
	switch {
	case job.OutcomeOf == "" && job.State == jobwire.Running:
		return job.Run
	case job.HasFailed && job.Yields:
		return job.OutcomeOf
	}
	return ""
}

// readAttempt fails only if the reader has left, or may not read a chunk. The store tells how the attempt has ended.
func (f *follower) readAttempt(ctx context.Context, attempt string) (left error) {
	r := calls.Ask(calls.Fetch, jobs.RunID(attempt))
	r.Stream, r.Skip, r.Resumable, r.Form = true, f.sent, true, driver.FormBoth
	_ = f.layer.runCall(ctx, r, func(m driver.Message) error {
		switch {
		case m.Progress != nil:
			f.isLive = true
			left = f.report(*m.Progress)
		case !m.Last:
			f.source = attempt
			left = f.sendLive(bytes.Clone(m.Payload))
		}
		return left
	})
	return left
}

func (f *follower) report(p driver.Progress) error {
	if p == f.reported {
		return nil
	}
	f.reported = p
	return f.each(driver.Message{Progress: &p})
}

func (f *follower) sendLive(chunk []byte) error {
	chunk, err := f.view.of(chunk)
	if err != nil {
		return err
	}
	return f.send(chunk)
}

func (f *follower) send(chunk []byte) error {
	f.sent++
	return f.each(driver.Message{Payload: chunk})
}

// end sends the chunks that the reader lacks, and returns what is left of the job's result.
func (f *follower) end(result []byte) ([]byte, error) {
	result, err := f.view.of(result)
	if err != nil {
		return nil, err
	}
	decoder := msgpack.NewDecoder(bytes.NewReader(result))
	count, err := decoder.DecodeArrayLen()
	if !f.wantsChunks || !f.yields || err != nil || count < 0 { // The tool may have changed since the submission.
		return result, nil //nolint:nilerr // It's a plain result then.
	}
	for i := range uint64(count) {
		chunk, err := decoder.DecodeRaw()
		if err == nil && i >= f.sent {
			err = f.send(chunk)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
