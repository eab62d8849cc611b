package storedjobs

import (
	"slices"
	"sync"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// BeginStop keeps the jobs that this node has taken and not begun from beginning. They go back to their queue.
func (l *Layer) BeginStop() { l.isStopping.Store(true) }

// HoldPools begins no further job of some pools on this node, until the next call. An upgrade replaces their workers.
func (l *Layer) HoldPools(pools []string) { l.heldPools.Store(&pools) }

// RunningIn counts the jobs that have a slot of one of some pools on this node.
func (l *Layer) RunningIn(pools []string) (count int) {
	l.shares.mu.Lock()
	defer l.shares.mu.Unlock()
	for _, pool := range pools {
		count += len(l.shares.of(pool).slots)
	}
	return count
}

// HoldForBackup begins no job of a session until release, which may be called again. A backup takes its copy of the jobs
// and then that of the sessions meanwhile, so no job that waits in it has changed a memory in it.
func (l *Layer) HoldForBackup() (release func()) {
	if l.cfg.Store.URL != "" { // No backup has those jobs.
		return func() {}
	}
	l.backups.Add(1)
	return sync.OnceFunc(func() { l.backups.Add(-1) })
}

func (l *Layer) isHeld(pool string) bool {
	pools := l.heldPools.Load()
	return pools != nil && slices.Contains(*pools, pool)
}

// refuseHeld fails if a job that has got its slot may not begin.
func (l *Layer) refuseHeld(pool string, hasSession bool) error {
	switch {
	case l.isStopping.Load():
		return errdefs.New(errdefs.WorkerBusy, "the host stops, and starts no further job")
	case l.isHeld(pool):
		return errdefs.New(errdefs.WorkerBusy, "the job waits for an upgrade of its pool")
	case hasSession && l.backups.Load() > 0:
		return errdefs.New(errdefs.WorkerBusy, "the job waits while a backup copies the jobs")
	}
	return nil
}
