package host

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/balance"
	"github.com/snakepit-go/snakepit/host/internal/engine/sessions"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Shift makes the planned moves, at most 16 at once. Each may wait for the
// running calls of its session, for wait at most. done, if it isn't nil, is called with the
// outcome of each move, by one goroutine at a time. The error of a move stops no other
// move, and isn't returned. When ctx ends, Shift begins no further move and fails; sessions
// that still wait stay where they are.
func (h *Host) Shift(ctx context.Context, shifts []balance.Shift, wait time.Duration, done func(balance.Shift, error)) error {
	var group errgroup.Group
	group.SetLimit(sessions.MovesAtOnce)
	var mu sync.Mutex // held while done runs
	begun := 0
	for ; begun < len(shifts) && ctx.Err() == nil; begun++ {
		s := shifts[begun]
		group.Go(func() error {
			err := h.shift(ctx, s, wait)
			mu.Lock()
			defer mu.Unlock()
			if done != nil {
				done(s, err)
			}
			return nil
		})
	}
	_ = group.Wait() // the functions return no error
	if ctx.Err() != nil {
		return errdefs.Ended(ctx, "before all sessions were moved")
	}
	return nil
}

// shift makes one move, unless the session has left the node that the plan names. Changes
// since the plan was made aren't compensated by further moves.
func (h *Host) shift(ctx context.Context, s balance.Shift, wait time.Duration) error {
	if h.routes == nil {
		return errSingleNode()
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	owner, _, err := h.routes.owners.Find(ctx, s.Session)
	if err == nil && owner != s.From {
		err = errdefs.New(errdefs.SessionMoved, "it isn't node %q's any more", s.From.Node)
	}
	if err == nil {
		_, err = h.routes.relocate(ctx, s.Session, s.To)
	}
	return h.sessions.At(err, s.Session)
}

// Balance plans the fewest moves that spread the sessions of a pool evenly over those nodes
// that have the pool. With an empty name it plans for every pool. A node without room for checkpoints gets none.
// By itself the host moves only sessions that sleep, because it would take others away from caches and
// neighbours that only the operator knows of.
func (h *Host) Balance(ctx context.Context, pool string, nodes []balance.NodeRoom) (balance.Balance, error) {
	if err := h.sessions.AwaitCurrentRegistry(ctx); err != nil {
		return balance.Balance{}, err
	}
	records, err := h.cfg.Registry.Sessions(ctx)
	if err != nil {
		return balance.Balance{}, err
	}
	sizes := make(map[driver.SessionID]int64, len(records))
	for _, r := range records {
		sizes[r.ID] = h.sessions.Memory.SizeOf(r.ID)
	}
	// Sessions with little memory move first: they are quick, and fit where others don't.
	slices.SortStableFunc(records, func(a, b driver.Session) int { return cmp.Compare(sizes[a.ID], sizes[b.ID]) })
	return balance.Of(records, pool, h.sessions.UsableRoom(nodes)), nil
}
