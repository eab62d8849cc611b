package callids

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/snakepit-go/snakepit/internal/calls"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// adoptPause lets a job without a session reach its pool's queue before the next job does.
const adoptPause = time.Millisecond

// QueuedJob is a job that waits for a worker. No worker and no caller would bring it to the next host, so
// an upgrade passes it on. That host may be of another version, so the fields keep their names.
type QueuedJob struct {
	Request  driver.Request
	Deadline time.Time
	Digest   uint64
	Ticket   uint64 // of its claim, which stays as it is
	Since    time.Time
	Running  *Backlog // set: a worker has the job, and Request has only its id
}

// passedJobs are the jobs that a host has taken out of its queues for the next host.
type passedJobs struct {
	wanted atomic.Bool

	mu  sync.Mutex // guards all
	all []QueuedJob
}

// QueuedJobBytes is the size of the arguments of all jobs that wait for a worker.
func (t *Table) QueuedJobBytes() (size int) {
	for _, value := range t.runs.Range {
		if run, _ := value.(*namedRun); run.isQueued.Load() && run.isJob() {
			size += run.Request.PayloadSize()
		}
	}
	return size
}

// PassJobsOn says that the queues are about to close, and that their jobs are for [Table.PassedJobs].
func (t *Table) PassJobsOn() { t.passed.wanted.Store(true) }

// PassedJobs lists those jobs, the oldest first, once no call runs any more.
func (t *Table) PassedJobs() Passed {
	t.passed.mu.Lock()
	defer t.passed.mu.Unlock()
	byAge := func(a, b QueuedJob) int { return a.Since.Compare(b.Since) }
	return Passed{Jobs: slices.SortedFunc(slices.Values(t.passed.all), byAge), Delivered: t.kept.Delivered()}
}

// passOn ends an accepted job that a closing queue has refused, and reports whether err was such a refusal.
func (r *namedRun) passOn(err error) bool {
	passed := &r.table.passed
	isClosing := errdefs.ReasonOf(err) == errdefs.HostUnreachable || errdefs.ReasonOf(err) == errdefs.Draining
	if !passed.wanted.Load() || !isClosing || errdefs.MayHaveRun(err) {
		return false
	}
	r.remove()
	r.entry.End(nil, err)
	passed.mu.Lock()
	defer passed.mu.Unlock()
	passed.all = append(passed.all, QueuedJob{Request: r.Request, Deadline: r.Deadline, Digest: r.Digest, Ticket: r.ticket, Since: r.since})
	return true
}

// adoptedJob is a job of the last host that has yet to be queued.
type adoptedJob struct {
	*lookup

	run *namedRun
}

// Succeed says that the last host will ask for the calls of its HTTP callers, and enters that host's jobs, which
// callers find from then on. It's called before any worker is reattached. queue has start run the jobs.
func (t *Table) Succeed(passed Passed, start func(context.Context, Detached) (Run, error)) (queue func(context.Context)) {
	t.hasCarriers = true
	for _, key := range passed.Delivered {
		t.kept.MarkDelivered(key)
	}
	var adopted []adoptedJob
	for _, job := range passed.Jobs {
		if job.Running != nil {
			t.backlogs.Store(job.Request.CallID, job.Running)
			continue
		}
		l := &lookup{
			Table: t, op: calls.StartJob, key: replicated.ClaimKeyOf(job.Request.CallID), inPool: true, isLost: func() bool { return false },
			Caller: Caller{Request: calls.AsJob(job.Request), Deadline: job.Deadline, Whole: context.Background(), Digest: job.Digest, Start: start},
		}
		if a, err := l.addRun(job.Ticket); err == nil { // Otherwise the id has a call already.
			t.inheritJob(a)
			adopted = append(adopted, adoptedJob{l, a.run})
		}
	}
	return func(ctx context.Context) { t.queueInOrder(ctx, adopted) }
}

// queueInOrder starts the jobs. The HTTP port waits meanwhile, so after one job has been stuck for
// placeWait, the others follow each other after adoptPause.
func (t *Table) queueInOrder(ctx context.Context, adopted []adoptedJob) {
	wasStuck := false
	for _, job := range adopted {
		_ = t.engine.AwaitOwnSession(ctx, job.Request) // A job whose session has moved follows it.
		placed := job.queueJob(job.run)                //nolint:contextcheck // a job has its own
		if job.Request.Session == "" || wasStuck || ctx.Err() != nil {
			sleep.For(ctx, adoptPause)
		} else {
			wasStuck = !await(placed, placeWait)
		}
	}
}
