package sessions

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	handOverBatch = 256 // how many sessions one call of Place finds nodes for
	// MovesAtOnce bounds the sessions that one command moves at the same time.
	MovesAtOnce = 16
	// handOverRounds is how many times HandOverAll lists the node's sessions, to catch sessions that arrive during the
	// hand-over.
	handOverRounds = 3
)

// HandOverAll moves all of this node's sessions, except local ones, to other nodes. It returns how many moved and how many
// are left. host.Host.HandOver has the details.
func (l *Lifecycle) HandOverAll(ctx context.Context) (moved, left int, err error) {
	tried := map[driver.SessionID]bool{}
	for range handOverRounds {
		pools, err := l.sessionsToHandOver(ctx, tried)
		if err != nil || len(pools) == 0 {
			return moved, left, err
		}
		n, stay, err := l.handOverPools(ctx, pools)
		moved += n
		left += stay
		if err != nil || ctx.Err() != nil {
			return moved, left, err
		}
	}
	return moved, left, nil
}

// HandOverOf moves the sessions of the given pools to other nodes that have those pools. It logs how many sessions stay.
func (l *Lifecycle) HandOverOf(ctx context.Context, pools []*pool.Pool) {
	if l.owners == nil || len(pools) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, l.cfg.ShutdownTimeout)
	defer cancel()
	owned, _ := l.sessionsToHandOver(ctx, map[driver.SessionID]bool{}) // after an error, such as no quorum, no session can move
	leaving := map[string][]driver.SessionID{}
	for _, p := range pools {
		leaving[p.Name()] = owned[p.Name()]
	}
	if _, left, err := l.handOverPools(ctx, leaving); left > 0 {
		l.log.Warn("sessions of a removed pool stay on this node", "sessions", left, "error", err)
	}
}

// sessionsToHandOver lists the sessions of this node that aren't in tried, by pool, and
// adds them to tried.
func (l *Lifecycle) sessionsToHandOver(ctx context.Context, tried map[driver.SessionID]bool) (map[string][]driver.SessionID, error) {
	records, err := l.registry.Sessions(ctx)
	if err != nil {
		return nil, err
	}
	pools := map[string][]driver.SessionID{}
	for _, r := range records {
		if !tried[r.ID] && !r.Local() && l.Owns(r) == nil {
			tried[r.ID] = true
			pools[r.Pool] = append(pools[r.Pool], r.ID)
		}
	}
	return pools, nil
}

// handOverPools moves the sessions of all pools at the same time.
func (l *Lifecycle) handOverPools(ctx context.Context, pools map[string][]driver.SessionID) (moved, left int, err error) {
	var all sync.WaitGroup
	var mu sync.Mutex // guards the results
	slots := make(places, MovesAtOnce)
	for name, ids := range pools {
		all.Go(func() {
			n, failed := l.handOverPool(ctx, name, ids, slots)
			mu.Lock()
			defer mu.Unlock()
			moved += n
			left += len(ids) - n
			err = errors.Join(err, failed)
		})
	}
	all.Wait()
	return moved, left, err
}

// handOverPool moves the sessions of a pool, one batch after the other. Sessions that wait for a long call
// don't hold up the next batch.
func (l *Lifecycle) handOverPool(ctx context.Context, pool string, ids []driver.SessionID, slots places) (int, error) {
	var batches errgroup.Group
	var moved atomic.Int64
	var err error
	for len(ids) > 0 && err == nil {
		batch := ids[:min(len(ids), handOverBatch)]
		ids = ids[len(batch):]
		var targets []driver.Owner
		targets, err = l.owners.Place(ctx, pool, len(batch))
		if err != nil {
			break
		}
		if len(targets) < len(batch) {
			err = noRoom(pool, len(ids)+len(batch)-len(targets))
		}
		preferCheckpointHolders(l.registry.Memories(), batch, targets)
		ended := make(chan struct{})
		batches.Go(func() error {
			defer close(ended)
			n, failure := l.handOverBatch(ctx, pool, batch[:min(len(batch), len(targets))], targets, slots)
			moved.Add(int64(n))
			return failure
		})
		awaitFreePlace(ended, slots)
	}
	err = cmp.Or(err, batches.Wait())
	return int(moved.Load()), err
}

// awaitFreePlace returns when the batch has ended, or when the semaphore slots has a free place, so that the next batch
// can start.
func awaitFreePlace(ended <-chan struct{}, slots places) {
	const lookEvery = 100 * time.Millisecond
	for {
		select {
		case <-ended:
			return
		case <-time.After(lookEvery):
			if len(slots) < cap(slots) {
				return
			}
		}
	}
}

func noRoom(pool string, sessions int) error {
	return errdefs.New(errdefs.SessionQuota, "no other node has room for %d sessions of pool %s", sessions, names.Cut(pool))
}

// handOverBatch moves each session to the target of the same index, and returns the number
// of sessions that have left this node.
func (l *Lifecycle) handOverBatch(ctx context.Context, pool string, ids []driver.SessionID, targets []driver.Owner, slots places) (int, error) {
	var group errgroup.Group
	var moved atomic.Int64
	for i, id := range ids {
		group.Go(func() error {
			err := l.handOverAnywhere(ctx, pool, id, targets[i], slots)
			switch errdefs.ReasonOf(err) { //nolint:exhaustive // the rest are failures
			case errdefs.SessionNotFound, errdefs.SessionExpired, errdefs.SessionMoved:
				moved.Add(1) // this node doesn't own it any more
				return nil
			}
			if err == nil {
				moved.Add(1)
			}
			return err
		})
	}
	err := group.Wait()
	return int(moved.Load()), err
}

// handOverAnywhere moves a session to the node first, or if that fails, to any other node that has the pool. If no node
// has room for the session's memory, the session moves to a full node anyway, as it would after this node has stopped.
func (l *Lifecycle) handOverAnywhere(ctx context.Context, pool string, id driver.SessionID, first driver.Owner, slots places) error {
	err := l.handOver(ctx, id, destination{first, durability.AskForRoom}, slots)
	isSettled := func() bool {
		return err == nil || isGone(err) || errdefs.ReasonOf(err) == errdefs.SessionMoved || ctx.Err() != nil
	}
	if isSettled() {
		return err
	}
	var full []driver.Owner
	if errdefs.ReasonOf(err) == errdefs.DiskFull {
		full = append(full, first)
	}
	for _, to := range l.ownersWithPool(pool, first.Node) {
		err = l.handOver(ctx, id, destination{to, durability.AskForRoom}, slots)
		if isSettled() {
			return err
		}
		if errdefs.ReasonOf(err) == errdefs.DiskFull {
			full = append(full, to)
		}
	}
	if len(full) == 0 {
		return err
	}
	return l.handOver(ctx, id, destination{full[0], durability.IgnoreRoom}, slots)
}

func (l *Lifecycle) ownersWithPool(pool, except string) []driver.Owner {
	return slices.DeleteFunc(l.registry.OtherOwners(), func(o driver.Owner) bool {
		offersPool := func(t driver.NodeTool) bool { return t.Node == o.Node && t.Pool == pool }
		return o.Node == except || !slices.ContainsFunc(l.cfg.Catalog.All(), offersPool)
	})
}
