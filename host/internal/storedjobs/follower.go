package storedjobs

import (
	"bytes"
	"context"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/jobs"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// follower gives one reader a job's progress and chunks. It takes them from the running attempt as far as that still has them, and
// the rest from the stored result. So no reader holds a job up, and none misses a chunk.
type follower struct {
	layer       *Layer
	each        func(driver.Message) error
	wantsChunks bool

	sent     uint64 // how many chunks the reader has
	source   string // the attempt that has given chunks; empty: none has
	isLive   bool   // the attempt itself has reported progress, which is newer than the stored one
	last     jobwire.Job
	reported driver.Progress
}

// see is called at each look at the job. It blocks while the job's attempt can be read.
func (f *follower) see(ctx context.Context, job jobwire.Job) error {
	f.last = job
	if f.source != "" && job.Run != f.source && job.OutcomeOf != f.source {
		e := errdefs.New(errdefs.Conflict, "the attempt that has given these chunks has failed or was replaced, and the job runs anew")
		e.MayHaveRun, e.Hint = true, "drop the chunks, and follow the job again from its beginning"
		return e
	}
	if job.Progress != nil && !f.isLive {
		if err := f.report(driver.Progress(*job.Progress)); err != nil {
			return err
		}
	}
	isFirstRun := job.State == jobwire.Running && job.OutcomeOf == "" // Of a repeating job, the reader gets the last run that has ended.
	if id := jobs.RunID(job.Run); f.wantsChunks && isFirstRun && f.layer.lookups.KnowsCall(id) {
		return f.readAttempt(ctx, id)
	}
	return nil
}

// readAttempt fails only if the reader has left. The store tells how the attempt has ended.
func (f *follower) readAttempt(ctx context.Context, id string) (left error) {
	r := calls.Ask(calls.Fetch, id)
	r.Stream, r.Skip, r.Resumable = true, f.sent, true
	_ = f.layer.runCall(ctx, r, func(m driver.Message) error {
		switch {
		case m.Progress != nil:
			f.isLive = true
			left = f.report(*m.Progress)
		case !m.Last:
			f.source = f.last.Run
			left = f.send(bytes.Clone(m.Payload))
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

func (f *follower) send(chunk []byte) error {
	f.sent++
	return f.each(driver.Message{Payload: chunk})
}

// end sends the chunks that the reader lacks, and returns what is left of the job's result.
func (f *follower) end(result []byte) ([]byte, error) {
	decoder := msgpack.NewDecoder(bytes.NewReader(result))
	count, err := decoder.DecodeArrayLen()
	if !f.wantsChunks || !f.last.Yields || err != nil || count < 0 { // The tool may have changed since the submission.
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
