package sessions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/pool"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// errWouldLose marks the error of a move that was called off for what the session's save hook gives.
var errWouldLose = errors.New("the move would lose what the session's worker holds")

// roomSearch is a dict's search for a node with room. The dict's job changes it, under the dict's mutex.
type roomSearch struct {
	notBefore time.Time
	pause     time.Duration
	isOver    bool // a move would lose what the save hook gives, and each further try would run that hook
}

// shouldMoveForRoom reports whether a session should follow its checkpoints to another node, and loses nothing by that.
func (k *Keeper) shouldMoveForRoom(d *dict, now time.Time) bool {
	d.mu.Lock()
	isDue := d.storage == storedElsewhere && len(d.leftOut) == 0 && !d.search.isOver && !now.Before(d.search.notBefore)
	d.mu.Unlock()
	return isDue && !d.hasOwnWorker() && k.lifecycle.mayMoveByItself(d.entry.Load())
}

// mayMoveByItself is false for a local session, and for one whose call ids would stay behind.
func (l *Lifecycle) mayMoveByItself(s *Entry) bool {
	return l.owners != nil && !l.cfg.IDsInMemory && !s.State().Record.Local()
}

// moveForRoom is the job of shouldMoveForRoom. A session that stays goes on with checkpoints on other nodes.
func (k *Keeper) moveForRoom(ctx context.Context, d *dict) {
	const shortest, longest = time.Second, time.Minute
	err := k.lifecycle.moveToRoom(ctx, d.entry.Load(), ForRoom)
	if err == nil {
		return
	}
	k.log.Warn("a session stays on this node, which has no room for its checkpoints", "session", d.id, "error", err)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.search.pause = min(max(2*d.search.pause, shortest), longest)
	d.search.notBefore = time.Now().Add(d.search.pause)
	d.search.isOver = errors.Is(err, errWouldLose)
}

// moveBeforeEnd moves the idle sessions for which this node has no room away from a worker that is about to end.
func (k *Keeper) moveBeforeEnd(ctx context.Context, member *pool.Member) {
	l := k.lifecycle
	leaving := slices.DeleteFunc(k.openDicts(), func(d *dict) bool {
		return d.member != member || !d.isRefused() || !l.mayMoveByItself(d.entry.Load())
	})
	_ = forEach(leaving, func(d *dict) error { // A session that stays gets its last checkpoint next.
		d.isEnding.Store(true)
		return l.moveToRoom(ctx, d.entry.Load(), ForRoomAtEnd)
	})
}

// moveToRoom moves a session to a node that has room for its checkpoint.
func (l *Lifecycle) moveToRoom(ctx context.Context, s *Entry, why Reason) (err error) {
	if !l.enterUnlessEnding() {
		return driver.Draining()
	}
	defer l.life.Exit()
	to, isChosen := l.chooseRoom(s.id)
	if !isChosen {
		return errdefs.New(errdefs.DiskFull, "no other node with the session's pool has room")
	}
	var ofNode error
	defer func() { l.shares.finish(s.id, ofNode) }()
	if err := l.takeTurnForRoom(ctx, s, why); err != nil {
		return err
	}
	m := &move{lifecycle: l, session: s, reason: why, to: destination{to, requireCheckpoint}, places: make(places, 1)}
	err = m.run(ctx)
	if m.wouldLose {
		return errors.Join(errWouldLose, err)
	}
	ofNode = err
	return err
}

// chooseRoom picks the next owner, and prefers the nodes that have the session's checkpoint. The caller then calls shares.finish.
func (l *Lifecycle) chooseRoom(id driver.SessionID) (driver.Owner, bool) {
	row, _ := l.can.Memories.Row(id)
	roomy := slices.DeleteFunc(l.ownersWithPool(row.Pool, ""), func(o driver.Owner) bool { return l.HasFullStore(o.Node) })
	holders := slices.DeleteFunc(slices.Clone(roomy), func(o driver.Owner) bool { return !slices.Contains(row.Nodes, o.Node) })
	if to, ok := l.shares.choose(wake{row: row, nodes: holders, mustLeave: true, at: time.Now()}); ok {
		return to, true
	}
	return l.shares.choose(wake{row: row, nodes: roomy, mustLeave: true, at: time.Now()})
}

// takeTurnForRoom gives up in time for the calls that wait behind it, since one of a concurrent session may run for long.
func (l *Lifecycle) takeTurnForRoom(ctx context.Context, s *Entry, why Reason) error {
	ctx, cancel := context.WithTimeout(ctx, s.Pool().Config().QueueTimeout/2)
	defer cancel()
	if err := l.calls.AwaitArrivals(ctx, &driver.Request{Session: s.id}); err != nil {
		return err
	}
	if err := l.calls.AwaitJoined(ctx, s.id); err != nil {
		return err
	}
	return l.takeTurn(ctx, s, why.turn)
}
