package durability

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/snakepit-go/snakepit/host/pool"
)

const (
	// maxJobs bounds the jobs for the idle sessions of one worker that run at once.
	maxJobs = 16
	// maxHookedSleeps bounds how many sessions of one worker run their hooks for a sleep at once. Each such session takes a
	// place in the pool's queue.
	maxHookedSleeps = 2
	// A worker forks to take a checkpoint of more than largeSize bytes, and has at most four such children. A fifth
	// checkpoint would block its session's calls until a child ends. So background jobs use only maxLarge children, and one
	// is left for sync calls.
	largeSize = 8 << 20
	maxLarge  = 3
)

// A job is background work on a dict, such as an async checkpoint or putting its session to sleep.
type job func(context.Context, *dict)

// workerJobs bounds the jobs of one worker. Each worker has its own, so that a stuck worker holds up no other.
type workerJobs struct {
	running     *semaphore.Weighted // held once by each running job
	hooked      *semaphore.Weighted // held once by each session that goes to sleep with hooks
	large       atomic.Int32        // the large checkpoints under way
	isLooking   atomic.Bool         // a goroutine begins the jobs that are due
	isRelieving atomic.Bool         // a goroutine puts sessions to sleep for max_memory
}

func (k *Keeper) jobsOf(m *pool.Member) *workerJobs {
	v, ok := k.workers.Load(m)
	if !ok {
		v, _ = k.workers.LoadOrStore(m, &workerJobs{running: semaphore.NewWeighted(maxJobs), hooked: semaphore.NewWeighted(maxHookedSleeps)})
	}
	jobs, _ := v.(*workerJobs)
	return jobs
}

// runJob runs a job in the background. It blocks while maxJobs of that worker run.
func (k *Keeper) runJob(ctx context.Context, d *dict, work job) {
	if d.hasJob.Load() {
		return
	}
	running := k.jobsOf(d.member).running
	if running.Acquire(ctx, 1) != nil {
		return
	}
	k.lifetime.Go(func() {
		defer running.Release(1)
		d.runAlone(ctx, work)
	})
}

// runAlone runs a job, unless another job is running on the dict.
func (d *dict) runAlone(ctx context.Context, work job) {
	if !d.hasJob.Swap(true) {
		defer d.hasJob.Store(false)
		work(ctx, d)
	}
}

// admitCheckpoint reports whether a job may take a checkpoint of d now. If so, the job calls done at its end.
func (k *Keeper) admitCheckpoint(d *dict) (done func(), ok bool) {
	if k.sessions.HasResumedCall(d.id) {
		return nil, false
	}
	if row, _ := k.records.Row(d.id); row.Size <= largeSize {
		return func() {}, true
	}
	large := &k.jobsOf(d.member).large
	if large.Add(1) > maxLarge {
		large.Add(-1)
		return nil, false
	}
	return func() { large.Add(-1) }, true
}
