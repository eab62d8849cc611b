package durability

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

const (
	// maxJobs bounds how many background jobs run at once for the idle sessions of one worker.
	maxJobs = 16
	// maxHookedSleeps bounds how many sessions of one worker run their save and close hooks at once in order to go to
	// sleep. Each of these sessions takes a place in the pool's queue.
	maxHookedSleeps = 2
	// largeSize is the size in bytes above which a worker forks a child process to take a checkpoint.
	largeSize = 8 << 20
	// maxLarge bounds how many checkpoints above largeSize background jobs take at once on one worker. A worker forks at
	// most four children, and a fifth checkpoint would block its session's calls until a child ends. The limit of three
	// leaves one child for calls with sync durability.
	maxLarge = 3
)

// A job is background work on a dict, such as an async checkpoint or putting its session to sleep.
type job func(context.Context, *dict)

// workerJobs limits the concurrent jobs of one worker. Each worker has separate limits, so that a stuck worker doesn't
// delay the jobs of other workers.
type workerJobs struct {
	running     *semaphore.Weighted // each running job holds one unit
	hooked      *semaphore.Weighted // each session that runs hooks in order to sleep holds one unit
	large       atomic.Int32        // the number of running checkpoints above largeSize
	isLooking   atomic.Bool         // a goroutine is running lookAt to start the worker's due jobs
	config      *pool.Config        // the pool's settings at the last lookAt; only the goroutine that has set isLooking uses it
	isRelieving atomic.Bool         // a goroutine is putting sessions to sleep, since the worker is near max_memory
}

func (k *Keeper) jobsOf(m *pool.Member) *workerJobs {
	v, ok := k.workers.Load(m)
	if !ok {
		v, _ = k.workers.LoadOrStore(m, &workerJobs{running: semaphore.NewWeighted(maxJobs), hooked: semaphore.NewWeighted(maxHookedSleeps)})
	}
	jobs, _ := v.(*workerJobs)
	return jobs
}

// runJob starts a job on d in the background, unless d has a running job. It blocks while d's worker already has maxJobs
// running jobs.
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
