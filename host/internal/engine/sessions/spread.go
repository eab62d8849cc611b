package sessions

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/driver"
)

const (
	// spreadWait is the longest time that a call waits for its session to move. The wait is also limited to 1/spreadShare
	// of the time until the call's deadline.
	spreadWait  = 3 * time.Second
	spreadShare = 4
	// minSpreadWait is the least time that must be available for Spread to try a move.
	minSpreadWait = 250 * time.Millisecond
	// maxSpreadSize is the size of the largest checkpoint that is sent while a call waits. A session with a larger
	// checkpoint moves only to a node that already has a copy.
	maxSpreadSize = 64 << 20
)

// Spread moves a sleeping session to another node before the call r wakes it, if this node has more than its share of the
// pool's sessions, or no room for checkpoints. It reports whether the session has moved. If not, even after a failed move,
// the call runs here. For a session that is awake, Spread costs only two map look-ups.
func (l *Lifecycle) Spread(ctx context.Context, r *driver.Request) (hasMoved bool) {
	if r.Session == "" || l.cfg.Peers == nil {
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
	expires := s.ExpiresAt(now) // An expired session must not move, since a move restarts its time to live.
	isExpired := !expires.IsZero() && now.After(expires) && l.TTLOf(ctx, s.State().Record) > 0
	if wait < minSpreadWait || isExpired || !l.enterUnlessEnding() {
		return false
	}
	defer l.life.Exit()
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return l.spreadAnywhere(ctx, s, r)
}

// spreadAnywhere tries to move the session to one node after another, and reports whether it has moved. Each try goes to a
// different node, since chooseNode skips nodes that have just failed.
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

// sleeps reports whether a session is asleep and could move: it's open, isn't local, has a memory, and no worker of this
// node holds its data. s may be nil.
func (l *Lifecycle) sleeps(s *Entry) bool {
	if !s.UsesMemory() || l.Memory.IsAwake(s.id) {
		return false
	}
	at := s.State()
	return at.Open() && at.home == nil && at.pending == nil && !at.Record.Local()
}

// chooseNode picks the node for a session among those that could run its call.
func (l *Lifecycle) chooseNode(r *driver.Request, now time.Time) (driver.Owner, bool) {
	row, _ := l.registry.Memories().Row(r.Session)
	// The error is ignored: a tool's name can't be ambiguous within one pool.
	offers, _ := l.cfg.Catalog.Offers(driver.Request{Tool: r.Tool, Pool: row.Pool})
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
		err = l.cfg.Peers.AnnounceSession(ctx, to.Node, s.id, s.Pool().Name())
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
	if l.cfg.Peers == nil || p == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, spreadWait)
	defer cancel()
	// The error is ignored: the move itself reports any fault.
	_ = l.cfg.Peers.AnnounceSession(ctx, node, id, p.Name())
}

// Expect notes that another node is about to move a session here. Spread then leaves that session on this node for a
// while.
func (l *Lifecycle) Expect(id driver.SessionID) { l.shares.keep(id, time.Now()) }
