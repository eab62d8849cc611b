package sessions

import (
	"context"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
)

// SealIdleMemory takes the last checkpoints of a host that leaves its workers to a next host, which may end them.
// It skips the sessions that run a call.
func (l *Lifecycle) SealIdleMemory(ctx context.Context) {
	ctx, cancel := l.withSealTime(ctx)
	defer cancel()
	hasFreeSlot := map[driver.WorkerID]bool{}
	for _, w := range l.pools.Workers("") {
		hasFreeSlot[w.ID] = w.Busy < w.Slots
	}
	isInCall := func(d *dict) bool { return d.entry.Load().Busy() || l.resumed.Has(d.id) }
	idle := slices.DeleteFunc(l.Memory.openDicts(), isInCall)
	err := forEach(unsavedFirst(idle), func(d *dict) error { return l.sealIdle(ctx, d, hasFreeSlot[d.member.ID()]) })
	if err != nil {
		l.log.Error("the host detaches without the last checkpoints of sessions", "error", err, "hint", timeHint)
	}
}

// sealIdle first ends the session's resources, which may write their last to its memory. If their hook gets no slot,
// the dict gets a checkpoint and stays unsealed. So the session is told of a loss only if its worker is ended.
func (l *Lifecycle) sealIdle(ctx context.Context, d *dict, hasFreeSlot bool) error {
	isComplete := !isCapable(d.member, capableStop)
	if !isComplete && hasFreeSlot {
		isComplete, _ = l.Depart(ctx, d.id, ForStop) // Its error says why the hook got no slot.
	}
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
