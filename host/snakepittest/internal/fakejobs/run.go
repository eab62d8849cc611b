package fakejobs

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/forms"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// array32 begins a msgpack list, whose length follows in four bytes.
	array32 = 0xdd
)

// run is one repetition of a job, with all its attempts.
type run struct {
	cancel context.CancelFunc
	done   chan struct{}
	parts  [][]byte // the result, or the head of a list and its chunks; set when done is closed, as err is
	err    error
}

// RunAll runs the queued jobs one after the other, and returns their errors.
func (q *Queue) RunAll(ctx context.Context) error {
	q.mu.Lock()
	queued := q.inState(jobwire.Queued)
	q.mu.Unlock()
	slices.SortStableFunc(queued, func(a, b *job) int { return cmp.Compare(a.depth, b.depth) })
	var failures []error
	for _, j := range queued {
		if ctx.Err() != nil {
			return errors.Join(append(failures, errdefs.Ended(ctx, "before all jobs had run"))...)
		}
		if err := q.startIfQueued(j).wait(ctx); err != nil { //nolint:contextcheck // a run outlives its caller
			failures = append(failures, fmt.Errorf("job %s: %w", j.ID, err))
		}
	}
	return errors.Join(failures...)
}

// Result returns the outcome of a job's latest run. A job that hasn't run starts now, after its session's earlier jobs.
func (q *Queue) Result(ctx context.Context, id string, reader forms.Reader) ([]byte, error) {
	q.runNeeds(ctx, id)
	r, err := q.latestRun(id) //nolint:contextcheck // a run outlives its caller
	if err != nil {
		return nil, err
	}
	if err := r.wait(ctx); err != nil {
		return nil, err
	}
	var result []byte
	for _, part := range r.parts {
		picked, err := reader.Pick(part)
		if err != nil {
			return nil, err
		}
		result = append(result, picked...)
	}
	return result, nil
}

func (q *Queue) latestRun(id string) (*run, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	j, err := q.find(id)
	switch {
	case err != nil:
		return nil, err
	case q.isClosed:
		return nil, errClosed()
	case j.State == jobwire.Cancelled:
		return nil, errdefs.New(errdefs.Cancelled, "job %q was cancelled", id)
	case j.latest != nil:
		return j.latest, nil
	case !j.settle():
		return nil, errdefs.New(errdefs.Conflict, "job %q can't run, since a job that it needs has failed, or was cancelled or replaced", id)
	}
	queued := q.inState(jobwire.Queued)
	for _, earlier := range queued[:slices.Index(queued, j)] {
		if j.Session != "" && earlier.Session == j.Session && earlier.settle() {
			q.start(earlier)
		}
	}
	return q.start(j), nil
}

// startIfQueued returns nil for a job that was started, cancelled or replaced meanwhile, or that waits for others.
func (q *Queue) startIfQueued(j *job) *run {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isClosed || j.isReplaced || !j.settle() {
		return nil
	}
	return q.start(j)
}

// start needs q.mu. The run waits for those of its session, and for that of the job which it has replaced.
func (q *Queue) start(j *job) *run {
	before := []*run{j.replaced}
	for _, other := range q.inState(jobwire.Running) {
		if j.Session != "" && other.Session == j.Session {
			before = append(before, other.latest)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &run{cancel: cancel, done: make(chan struct{})}
	j.State, j.Attempt, j.latest = jobwire.Running, 0, r
	q.runs.Go(func() {
		defer close(r.done)
		defer cancel()
		for _, earlier := range before {
			_ = earlier.wait(ctx) // Its outcome isn't this job's.
		}
		for isOver := false; !isOver; {
			began := time.Now()
			r.parts, r.err = q.attempt(ctx, j)
			isOver = q.note(j, began, r.err)
		}
	})
	return r
}

// wait returns at once for a nil run.
func (r *run) wait(ctx context.Context) error {
	if r == nil {
		return nil
	}
	select {
	case <-r.done:
		return r.err
	case <-ctx.Done():
		return errdefs.Ended(ctx, "while the job goes on")
	}
}

func (q *Queue) attempt(ctx context.Context, j *job) ([][]byte, error) {
	s := j.call
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(time.Duration(s.Timeout)*time.Microsecond, defaults.StreamTimeout))
	defer cancel()
	r := calls.FromOptions(s.Tool, snakepit.CallOptions{
		Pool: s.Pool, Session: s.Session, MustExist: s.MustExist, Idempotent: s.Idempotent, Metadata: s.Metadata,
		Caller: s.Caller, Priority: s.Priority, Affinity: s.Affinity, Concurrent: s.Concurrent, Declared: j.isDeclared,
	})
	r.Payload, r.Stream, r.Form = s.Args, j.isStream, driver.FormBoth
	call, err := q.engine.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer call.Close()
	var chunks [][]byte
	err = calls.ReadEach(ctx, call, func(m driver.Message) error {
		if m.Progress == nil && len(m.Payload) > 0 {
			chunks = append(chunks, m.Payload)
		}
		return nil
	})
	if j.isStream {
		chunks = slices.Insert(chunks, 0, binary.BigEndian.AppendUint32([]byte{array32}, uint32(len(chunks)))) //nolint:gosec // they are in memory
	}
	return chunks, err
}

// note records the end of an attempt, and reports whether that ends the run.
func (q *Queue) note(j *job, began time.Time, err error) (isOver bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	j.Attempt++
	j.Error = nil
	if err != nil {
		j.Error = &jobwire.Failure{Reason: string(errdefs.ReasonOf(err)), Message: errdefs.Of(err).Message}
	}
	j.attempts = append(j.attempts, jobwire.Attempt{Began: began.UnixMicro(), Ended: time.Now().UnixMicro(), Error: j.Error})
	switch {
	case j.IsStopping:
		j.end(jobwire.Cancelled)
	case err != nil && j.Attempt < j.Attempts && !j.isReplaced && !jobwire.NeedsCorrection(err):
		return false
	case j.Every != 0 || j.Cron != "":
		j.State, j.Attempt, j.Due = jobwire.Queued, 0, max(j.Due, time.Now().UnixMicro())+j.Every
	case err != nil:
		j.end(jobwire.Failed)
	default:
		j.end(jobwire.Done)
	}
	return true
}
