package sessions

import (
	"context"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
)

// SealIdleMemory takes the last checkpoints before this host leaves its workers to the next host, which may end those
// workers. It skips the sessions that are running a call.
func (l *Lifecycle) SealIdleMemory(ctx context.Context) {
	ctx, cancel := l.withSealTime(ctx)
	defer cancel()
	// The hooks get half of the time, and the checkpoints need the rest.
	forHooks, endHooks := context.WithTimeout(ctx, checkpoint.SealTime(l.cfg.ShutdownTimeout)/2)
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
	haveEnded, _ = l.Depart(ctx, id, forDetach) // The ignored error only says why the hook got no slot.
	return haveEnded
}
