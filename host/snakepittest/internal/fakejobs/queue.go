package fakejobs

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/jobargs"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

const defaultAttempts = 5

// Queue has the jobs of one engine.
type Queue struct {
	engine *host.Host
	runs   sync.WaitGroup

	mu       sync.Mutex // guards the fields below, and all jobs
	jobs     []*job     // in the order of their submissions
	isClosed bool
}

// job is a submission, and what has become of it.
type job struct {
	jobwire.Job

	call                 jobwire.Submission
	isStream, isDeclared bool
	latest               *run // nil: it hasn't run
	replaced             *run // of the job that had its id; may be nil
	isReplaced           bool
	needs                []*job
	depth                int // of the longest chain of jobs that it needs
	attempts             []jobwire.Attempt
}

// New starts nothing.
func New(engine *host.Host) *Queue { return &Queue{engine: engine} }

// Answer does what a request asks. isDeclared counts for a job whose worker gives only one form.
func (q *Queue) Answer(r jobwire.Request, isDeclared bool) (any, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.isClosed {
		return nil, errClosed()
	}
	q.settleAll()
	switch {
	case r.Op == jobwire.Submit && r.Job != nil:
		return q.submit(cmp.Or(r.ID, rand.Text()), *r.Job, isDeclared)
	case r.Op == jobwire.List:
		return q.list(r), r.CheckFilter()
	case r.Op == jobwire.CancelAll || r.Op == jobwire.RetryAll:
		return q.changeAll(r)
	case r.Op == jobwire.DeleteAll:
		return q.deleteAll(r)
	case !slices.Contains([]jobwire.Op{jobwire.Get, jobwire.Read, jobwire.Cancel, jobwire.Retry, jobwire.Delete}, r.Op):
		return nil, errdefs.New(errdefs.Unimplemented, "the jobs of snakepittest have no operation %q", r.Op)
	}
	j, err := q.find(r.ID)
	switch {
	case err != nil:
		return nil, err
	case r.Op == jobwire.Read:
		return j.record(), nil
	case r.Op == jobwire.Retry:
		err = j.retry()
	case r.Op == jobwire.Delete:
		err = q.deleteOne(j)
	case r.Op == jobwire.Cancel && r.WithNeeds:
		j.cancelWithNeeds()
	case r.Op == jobwire.Cancel:
		j.cancel()
	}
	return j.Job, err
}

func (j *job) record() jobwire.Record {
	return jobwire.Record{Job: j.Job, Args: j.call.Args, Attempts: slices.Clone(j.attempts), Needs: j.call.Needs}
}

// Has reports whether a job has this id.
func (q *Queue) Has(id string) bool {
	_, err := q.Args(id)
	return err == nil
}

// Args returns a job's encoded arguments.
func (q *Queue) Args(id string) ([]byte, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	j, err := q.find(id)
	if err != nil {
		return nil, err
	}
	return j.call.Args, nil
}

// Close refuses further requests, and waits for the runs. The engine's end bounds that wait.
func (q *Queue) Close() {
	q.mu.Lock()
	q.isClosed = true
	q.mu.Unlock()
	q.runs.Wait()
}

func errClosed() error { return errdefs.New(errdefs.Draining, "the host is closed") }

func (q *Queue) find(id string) (*job, error) {
	i := slices.IndexFunc(q.jobs, func(j *job) bool { return j.ID == id })
	if i < 0 {
		return nil, errdefs.New(errdefs.CallNotFound, "no job has the id %q", id)
	}
	return q.jobs[i], nil
}

func (q *Queue) submit(id string, s jobwire.Submission, isDeclared bool) (jobwire.Job, error) {
	j, err := q.newJob(id, s)
	if err != nil {
		return jobwire.Job{}, err
	}
	j.isDeclared = isDeclared
	if err := q.bindNeeds(j); err != nil {
		return jobwire.Job{}, err
	}
	earlier, _ := q.find(id) // nil: the id is free
	switch {
	case earlier == nil:
	case s.Replace:
		j.replaced, earlier.isReplaced = cmp.Or(earlier.latest, earlier.replaced), true
		q.jobs = slices.DeleteFunc(q.jobs, func(other *job) bool { return other == earlier })
	case isSameCall(earlier.call, j.call):
		return earlier.Job, nil
	default:
		e := errdefs.New(errdefs.Conflict, "job %q exists with another call or repetition", id)
		e.Hint = "give this job another id, or set Replace"
		return jobwire.Job{}, e
	}
	q.jobs = append(q.jobs, j)
	return j.Job, nil
}

func (q *Queue) newJob(id string, s jobwire.Submission) (*job, error) {
	tools := q.engine.Tools(s.Pool)
	i := slices.IndexFunc(tools, func(t driver.OfferedTool) bool { return t.Name == s.Tool })
	switch {
	case i < 0:
		return nil, errdefs.New(errdefs.ToolNotFound, "no tool %q is served", s.Tool)
	case tools[i].InputStream != "":
		return nil, errdefs.New(errdefs.InvalidArguments, "tool %s takes a stream, so it can't be a job", s.Tool)
	}
	if err := jobargs.ParametersOf(tools[i].InputSchema).Check(s.Args); err != nil && tools[i].Pool != "" {
		return nil, err
	}
	s.Pool, s.Idempotent = tools[i].Pool, s.Idempotent || tools[i].Idempotent
	if err := s.CheckPlan(time.Now().UnixMicro()); err != nil {
		return nil, err
	}
	now := time.Now().UnixMicro()
	j := &job{call: s, isStream: tools[i].Stream, Job: jobwire.Job{
		ID: id, State: jobwire.Queued, Tool: s.Tool, Pool: s.Pool, Session: s.Session,
		Created: now, Due: max(now, now+s.After, s.At), Attempts: 1, Every: s.Every, Cron: s.Cron, Zone: s.Zone,
	}}
	if s.Idempotent {
		j.Attempts = cmp.Or(s.Attempts, defaultAttempts)
	}
	return j, nil
}

// isSameCall compares neither the times nor the order of a map's keys.
func isSameCall(a, b jobwire.Submission) bool {
	if a.Tool != b.Tool || a.Pool != b.Pool || a.Session != b.Session || a.Every != b.Every || a.Cron != b.Cron || a.Zone != b.Zone {
		return false
	}
	if !slices.Equal(a.Needs, b.Needs) {
		return false
	}
	var first, second any
	return bytes.Equal(a.Args, b.Args) ||
		values.Decode(a.Args, &first) == nil && values.Decode(b.Args, &second) == nil && reflect.DeepEqual(first, second)
}

// inState lists jobs by their due times.
func (q *Queue) inState(state jobwire.State) []*job {
	jobs := slices.DeleteFunc(slices.Clone(q.jobs), func(j *job) bool { return j.State != state })
	slices.SortStableFunc(jobs, func(a, b *job) int { return cmp.Compare(a.Due, b.Due) })
	return jobs
}

func (j *job) cancel() {
	switch j.State {
	case jobwire.Running:
		j.IsStopping = true
		j.latest.cancel()
	case jobwire.Queued:
		j.end(jobwire.Cancelled)
	case jobwire.Done, jobwire.Failed, jobwire.Cancelled:
	}
}

func (j *job) retry() error {
	if j.State != jobwire.Failed && j.State != jobwire.Cancelled {
		return errdefs.New(errdefs.Conflict, "job %q is %s, and only a failed or cancelled job can be retried", j.ID, j.State)
	}
	j.State, j.Due, j.Ended, j.Attempt, j.latest = jobwire.Queued, time.Now().UnixMicro(), 0, 0, nil
	return nil
}

func (j *job) end(state jobwire.State) {
	j.State, j.Due, j.Ended, j.IsStopping = state, 0, time.Now().UnixMicro(), false
}
