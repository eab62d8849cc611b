package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
)

// SealIdleMemory takes the last checkpoints of a host that leaves its workers to a next host, which may end them.
// It skips the sessions that run a call.
func (l *Lifecycle) SealIdleMemory(ctx context.Context) {
	ctx, cancel := l.withSealTime(ctx)
	defer cancel()
	forHooks, endHooks := context.WithTimeout(ctx, checkpoint.SealTime(l.cfg.ShutdownTimeout)/2) // The checkpoints need the rest.
	defer endHooks()
	busy := map[driver.WorkerID]int{}
	for _, w := range l.pools.Workers("") {
		busy[w.ID] = w.Busy
	}
	l.Memory.SealIdle(ctx, func(id driver.SessionID, home *pool.Member) bool {
		return l.endResourcesOf(forHooks, id, home, busy[home.ID()])
	})
}

// endResourcesOf runs a session's stop hook, in which its resources may write to its memory a last time. It reports
// false if the hook couldn't run, as when all slots of the worker are busy.
func (l *Lifecycle) endResourcesOf(ctx context.Context, id driver.SessionID, home *pool.Member, busy int) (haveEnded bool) {
	if !isCapable(home, capableStop) {
		return true
	}
	if busy >= slotsForHooks(home) || ctx.Err() != nil {
		return false
	}
	haveEnded, _ = l.Depart(ctx, id, ForStop) // Its error says why the hook got no slot.
	return haveEnded
}
