package sessions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/durability"
)

const (
	// spreadWait bounds the time that a call gives to the move of its session, as does a quarter of the call's time.
	spreadWait  = 3 * time.Second
	spreadShare = 4
	// minSpreadWait is the time below which no move is tried.
	minSpreadWait = 250 * time.Millisecond
	// maxSpreadSize is the size above which a checkpoint isn't sent while a call waits. Its session goes only to a
	// node that has a copy.
	maxSpreadSize = 64 << 20
)

// Spread moves the session of a call that would wake it, if this node has more than its share of the pool's sessions,
// or no room for checkpoints. It reports whether the session has moved. Otherwise the call goes on here, also after a
// move that has failed. For a session that is awake it reads two maps.
func (l *Lifecycle) Spread(ctx context.Context, r *driver.Request) (hasMoved bool) {
	if r.Session == "" || l.announcer == nil {
		return false
	}
	s := l.Find(r.Session)
	if !l.sleeps(s) {
		return false
	}
	now := time.Now()
	wait := spreadWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, deadline.Sub(now)/spreadShare)
	}
	expires := s.ExpiresAt(now) // A move would begin the time to live anew.
	if wait < minSpreadWait || (!expires.IsZero() && now.After(expires)) || !l.enterUnlessEnding() {
		return false
	}
	defer l.life.Exit()
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return l.spreadAnywhere(ctx, s, r)
}

// spreadAnywhere tries one node after the other, since a node that has failed isn't chosen again for a while.
func (l *Lifecycle) spreadAnywhere(ctx context.Context, s *Entry, r *driver.Request) (hasMoved bool) {
	for ctx.Err() == nil {
		to, isChosen := l.chooseNode(r, time.Now())
		if !isChosen {
			return false
		}
		err := l.spreadTo(ctx, s, to)
		l.shares.finish(s.id, err)
		if err == nil || errors.Is(err, errTooBusy) {
			return err == nil
		}
		l.log.Debug("a node hasn't taken a session that wakes", "session", s.id, "node", to.Node, "error", err)
	}
	return false
}

// sleeps reports whether a session, which may be nil, has a memory, and no worker of this node has anything of it.
func (l *Lifecycle) sleeps(s *Entry) bool {
	if !s.UsesMemory() || l.Memory.IsAwake(s.id) {
		return false
	}
	at := s.State()
	return at.Open() && at.home == nil && at.pending == nil && !at.Record.Local()
}

// chooseNode picks the node for a session among those that could run its call.
func (l *Lifecycle) chooseNode(r *driver.Request, now time.Time) (driver.Owner, bool) {
	row, _ := l.can.Memories.Row(r.Session)
	offers, _ := l.cfg.Catalog.Offers(driver.Request{Tool: r.Tool, Pool: row.Pool}) // With a pool, a tool isn't ambiguous.
	nodes := slices.DeleteFunc(l.ownersWithPool(row.Pool, ""), func(o driver.Owner) bool {
		hasTool := slices.ContainsFunc(offers, func(t driver.NodeTool) bool { return t.Node == o.Node })
		isTooLarge := row.Size > maxSpreadSize && !slices.Contains(row.Nodes, o.Node)
		return !hasTool || isTooLarge || l.HasFullStore(o.Node)
	})
	return l.shares.choose(wake{row: row, nodes: nodes, mustLeave: l.HasFullStore(row.Owner), at: now})
}

func (l *Lifecycle) spreadTo(ctx context.Context, s *Entry, to driver.Owner) error {
	if err := l.calls.AwaitJoined(ctx, s.id); err != nil {
		return err
	}
	if err := l.takeTurn(ctx, s, forSpreading.turn); err != nil {
		return err
	}
	err := errTooBusy // Another call has woken the session meanwhile.
	if l.sleeps(s) {
		err = l.announcer.AnnounceSession(ctx, to.Node, s.id, s.Pool().Name())
	}
	if err != nil {
		s.PassUnused()
		return err
	}
	m := &move{lifecycle: l, session: s, reason: forSpreading, to: destination{to, durability.RequireCheckpoint}, places: make(places, 1)}
	return m.run(ctx)
}

// announce tells a node that an operator is moving a session there, so that the node doesn't pass the session on to
// balance its load.
func (l *Lifecycle) announce(ctx context.Context, id driver.SessionID, node string) {
	p := l.PoolOf(id)
	if l.announcer == nil || p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, spreadWait)
	defer cancel()
	_ = l.announcer.AnnounceSession(ctx, node, id, p.Name()) // An older node spreads nothing, and the move finds other faults.
}

// Expect notes that another node is about to move a session here. Spread then leaves that session on this node for a
// while.
func (l *Lifecycle) Expect(id driver.SessionID) { l.shares.keep(id, time.Now()) }
