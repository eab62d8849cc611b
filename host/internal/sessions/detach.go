package sessions

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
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
	isInCall := func(d *dict) bool { return d.entry.Load().Busy() || l.resumed.Has(d.id) }
	idle := slices.DeleteFunc(l.Memory.openDicts(), isInCall)
	err := forEach(unsavedFirst(idle), func(d *dict) error {
		return l.sealIdle(ctx, d, l.endResourcesOf(forHooks, d, busy[d.member.ID()]))
	})
	if err != nil {
		l.log.Error("the host detaches without the last checkpoints of sessions", "error", err, "hint", timeHint)
	}
}

// endResourcesOf ends a session's resources, which may write their last to its memory. It reports false if it
// couldn't, as when the busy slots of the worker leave none for the hook.
func (l *Lifecycle) endResourcesOf(ctx context.Context, d *dict, busy int) (haveEnded bool) {
	if !isCapable(d.member, capableStop) {
		return true
	}
	if busy >= slotsForHooks(d.member) || ctx.Err() != nil {
		return false
	}
	haveEnded, _ = l.Depart(ctx, d.id, ForStop) // Its error says why the hook got no slot.
	return haveEnded
}

// sealIdle only checkpoints a dict whose resources may still write. So its session is told of a loss if its
// worker is ended, and not if that goes on.
func (l *Lifecycle) sealIdle(ctx context.Context, d *dict, isComplete bool) error {
	s := d.entry.Load()
	turn := turnWait{s.ReserveTurn(), time.Now().Add(restWait)}
	if err := turn.take(ctx); err != nil {
		return err
	}
	if !isComplete {
		return l.Memory.saveInTurn(ctx, s, d)
	}
	defer s.PassUnused()
	return l.Memory.seal(ctx, s, nil, "")
}
