package durability

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
)

// ErrWouldLose is joined to the error of a move that was called off because the result of the session's save hook would
// be lost.
var ErrWouldLose = errors.New("the move would lose what the session's worker holds")

// roomSearch is the backoff between attempts to move a session to a node with room. The dict's mutex guards it.
type roomSearch struct {
	notBefore time.Time
	pause     time.Duration
	isOver    bool // the last attempt failed with ErrWouldLose; each further attempt would run the save hook in vain
}

// shouldMoveForRoom reports whether a session should move to another node now. That is the case if its last checkpoint had
// to be stored on another node, and the move would lose none of the session's data.
func (k *Keeper) shouldMoveForRoom(d *dict, now time.Time) bool {
	d.mu.Lock()
	isDue := d.storage == storedElsewhere && len(d.leftOut) == 0 && !d.search.isOver && !now.Before(d.search.notBefore)
	d.mu.Unlock()
	return isDue && !d.hasOwnWorker() && k.sessions.MayMove(d.session())
}

// moveForRoom moves a session to a node with room for its checkpoints. If that fails, the session stays, and its
// checkpoints keep going to other nodes.
func (k *Keeper) moveForRoom(ctx context.Context, d *dict) {
	const shortest, longest = time.Second, time.Minute
	err := k.sessions.MoveToRoom(ctx, d.session(), WorkerStays)
	if err == nil {
		return
	}
	k.log.Warn("a session stays on this node, which has no room for its checkpoints", "session", d.id, "error", err)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.search.pause = min(max(2*d.search.pause, shortest), longest)
	d.search.notBefore = time.Now().Add(d.search.pause)
	d.search.isOver = errors.Is(err, ErrWouldLose)
}

// moveBeforeEnd moves sessions from a worker that is about to end to other nodes. It moves only the idle sessions whose
// last checkpoint this node's store has refused.
func (k *Keeper) moveBeforeEnd(ctx context.Context, member *pool.Member) {
	leaving := slices.DeleteFunc(k.openDicts(), func(d *dict) bool {
		return d.member != member || !d.isRefused() || !k.sessions.MayMove(d.session())
	})
	_ = forEach(leaving, func(d *dict) error { // If a move fails, Evacuate still tries to take a last checkpoint.
		d.isEnding.Store(true)
		return k.sessions.MoveToRoom(ctx, d.session(), WorkerEnds)
	})
}
