package sessions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// mayMoveByItself reports whether a session may move to another node without an operator's command. A local session may
// not. No session may while call ids are kept only in this node's memory.
func (l *Lifecycle) mayMoveByItself(s *Entry) bool {
	return l.owners != nil && !l.cfg.IDsInMemory && !s.State().Record.Local()
}

// moveToRoom moves a session to a node that has room for its checkpoint.
func (l *Lifecycle) moveToRoom(ctx context.Context, s *Entry, why moveReason) (err error) {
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
	m := &move{lifecycle: l, session: s, reason: why, to: destination{to, durability.RequireCheckpoint}, places: make(places, 1)}
	err = m.run(ctx)
	if m.wouldLose {
		return errors.Join(durability.ErrWouldLose, err)
	}
	ofNode = err
	return err
}

// chooseRoom picks a node with room for the session's checkpoint, and prefers nodes that already hold that checkpoint. If
// it returns a node, the caller must call shares.finish.
func (l *Lifecycle) chooseRoom(id driver.SessionID) (driver.Owner, bool) {
	row, _ := l.registry.Memories().Row(id)
	roomy := slices.DeleteFunc(l.ownersWithPool(row.Pool, ""), func(o driver.Owner) bool { return l.HasFullStore(o.Node) })
	holders := slices.DeleteFunc(slices.Clone(roomy), func(o driver.Owner) bool { return !slices.Contains(row.Nodes, o.Node) })
	if to, ok := l.shares.choose(wake{row: row, nodes: holders, mustLeave: true, at: time.Now()}); ok {
		return to, true
	}
	return l.shares.choose(wake{row: row, nodes: roomy, mustLeave: true, at: time.Now()})
}

// takeTurnForRoom takes the session's turn for a move. It gives up after half of queue_timeout, so that the calls queued
// behind the move don't time out while the move waits for a long call of a concurrent session.
func (l *Lifecycle) takeTurnForRoom(ctx context.Context, s *Entry, why moveReason) error {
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
