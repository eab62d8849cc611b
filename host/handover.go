package host

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/host/driver"
	"github.com/snakepit-go/snakepit/host/internal/sessions"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/names"
)

const (
	handOverBatch = 256 // sessions for which Place is asked at once
	handOverLimit = 16  // sessions that move at once
	// handOverRounds is how often HandOver looks for sessions that have come meanwhile.
	handOverRounds = 3
)

// HandOver moves every session that this node owns, except local ones, to another node that
// has room for it. A session moves once its running calls have ended, with what its worker
// saves of it. Calls that wait for their turn fail with session_moved.
//
// It returns how many sessions have moved and how many stay, for want of room or of a
// quorum; err says why. Only ctx bounds it. A move that is under way when ctx ends is
// completed.
func (h *Host) HandOver(ctx context.Context) (moved, left int, err error) {
	if h.routes == nil {
		return 0, 0, nil
	}
	tried := map[driver.SessionID]bool{}
	for range handOverRounds {
		pools, err := h.sessionsToHandOver(ctx, tried)
		if err != nil {
			return moved, left, err
		}
		if len(pools) == 0 {
			break
		}
		n, l, failed := h.handOverPools(ctx, pools)
		moved += n
		left += l
		err = failed
		if err != nil || ctx.Err() != nil {
			return moved, left, err
		}
	}
	return moved, left, nil
}

// sessionsToHandOver lists the sessions of this node that aren't in tried, by pool, and
// adds them to tried.
func (h *Host) sessionsToHandOver(ctx context.Context, tried map[driver.SessionID]bool) (map[string][]driver.SessionID, error) {
	records, err := h.cfg.Registry.Sessions(ctx)
	if err != nil {
		return nil, err
	}
	pools := map[string][]driver.SessionID{}
	for _, r := range records {
		if !tried[r.ID] && !r.Local() && h.sessions.Owns(r) == nil {
			tried[r.ID] = true
			pools[r.Pool] = append(pools[r.Pool], r.ID)
		}
	}
	return pools, nil
}

// handOverPools moves the sessions of all pools at the same time.
func (h *Host) handOverPools(ctx context.Context, pools map[string][]driver.SessionID) (moved, left int, err error) {
	var all sync.WaitGroup
	var mu sync.Mutex // guards the results
	slots := make(chan struct{}, handOverLimit)
	for name, ids := range pools {
		all.Go(func() {
			n, failed := h.handOverPool(ctx, name, ids, slots)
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
func (h *Host) handOverPool(ctx context.Context, pool string, ids []driver.SessionID, slots chan struct{}) (int, error) {
	var batches errgroup.Group
	var moved atomic.Int64
	var err error
	for len(ids) > 0 && err == nil {
		batch := ids[:min(len(ids), handOverBatch)]
		ids = ids[len(batch):]
		var places []driver.Owner
		places, err = h.routes.owners.Place(ctx, pool, len(batch))
		if err != nil {
			break
		}
		if len(places) < len(batch) {
			err = noRoom(pool, len(ids)+len(batch)-len(places))
		}
		preferCheckpointHolders(h.cfg.Registry, batch, places)
		ended := make(chan struct{})
		batches.Go(func() error {
			defer close(ended)
			n, failure := h.handOverBatch(ctx, pool, batch[:min(len(batch), len(places))], places, slots)
			moved.Add(int64(n))
			return failure
		})
		awaitFreePlace(ended, slots)
	}
	err = cmp.Or(err, batches.Wait())
	return int(moved.Load()), err
}

// awaitFreePlace returns when a batch has ended, or none of its sessions waits for a place in slots.
func awaitFreePlace(ended <-chan struct{}, slots chan struct{}) {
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

// handOverBatch moves each session to the place of the same index, and returns the number
// of sessions that have left this node.
func (h *Host) handOverBatch(ctx context.Context, pool string, ids []driver.SessionID, places []driver.Owner, slots chan struct{}) (int, error) {
	var group errgroup.Group
	var moved atomic.Int64
	for i, id := range ids {
		group.Go(func() error {
			err := h.handOverAnywhere(ctx, pool, id, places[i], slots)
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

// handOverAnywhere tries the other nodes that have the pool, if the first one doesn't take a session. If no node
// has room for the session's memory, the session moves all the same, as it would after this node's end.
func (h *Host) handOverAnywhere(ctx context.Context, pool string, id driver.SessionID, first driver.Owner, slots chan struct{}) error {
	err := h.handOver(ctx, id, destination{first, sessions.AskForRoom}, slots)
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
	for _, to := range h.ownersWithPool(pool, first.Node) {
		err = h.handOver(ctx, id, destination{to, sessions.AskForRoom}, slots)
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
	return h.handOver(ctx, id, destination{full[0], sessions.IgnoreRoom}, slots)
}

func (h *Host) ownersWithPool(pool, except string) []driver.Owner {
	lister, ok := h.cfg.Registry.(driver.OwnerLister)
	if !ok {
		return nil
	}
	return slices.DeleteFunc(lister.OtherOwners(), func(o driver.Owner) bool {
		offersPool := func(t driver.NodeTool) bool { return t.Node == o.Node && t.Pool == pool }
		return o.Node == except || !slices.ContainsFunc(h.catalog.All(), offersPool)
	})
}

// HandOverSession moves one session to another node, as HandOver does. Errors:
// session_not_found; session_expired; session_moved and fenced when this node doesn't own
// it; conflict for a local session, and when to is this node; disk_full when that node has no
// room for the session's memory; host_unreachable, and those of OwnerRegistry.MoveSession.
func (h *Host) HandOverSession(ctx context.Context, id driver.SessionID, to driver.Owner) error {
	if h.routes == nil {
		return errSingleNode()
	}
	if self, _ := h.routes.owners.Self(); self.Node == to.Node {
		return h.atSession(errdefs.New(errdefs.Conflict, "the session is there already"), id)
	}
	return h.handOver(ctx, id, destination{to, sessions.SendCheckpoint}, make(chan struct{}, 1))
}

// handOver takes the session's turn, ahead of all waiting calls, and moves the session once
// it has one of the slots.
func (h *Host) handOver(ctx context.Context, id driver.SessionID, to destination, slots chan struct{}) error {
	s, err := h.ownSession(ctx, id)
	if err == nil && s.State().Record.Local() {
		err = driver.SessionNeverMoves()
	}
	if err == nil { // Jobs that still come from the last owner would overtake those that leave.
		err = h.callIDs.AwaitArrivals(ctx, &driver.Request{Session: id})
	}
	if err == nil {
		err = h.callIDs.AwaitJoined(ctx, id)
	}
	if err == nil {
		err = s.TakeFirst(ctx)
	}
	if err != nil {
		return h.atSession(err, id)
	}
	m := &move{host: h, session: s, to: to, places: slots}
	m.takePlace(ctx)
	defer m.makeWay()
	return h.atSession(m.run(ctx), id)
}

// ownSession returns the entry of a session that this node owns. A session that isn't in
// use gets a new entry.
func (h *Host) ownSession(ctx context.Context, id driver.SessionID) (*sessions.Entry, error) {
	if err := driver.ValidateSessionID(id); err != nil {
		return nil, err
	}
	record, err := h.cfg.Registry.Session(ctx, id)
	if err == nil {
		err = h.sessions.Owns(record)
	}
	if err != nil {
		return nil, err
	}
	h.sessions.Own(record)
	if s := h.sessions.Find(id); s != nil {
		return s, nil
	}
	return nil, h.poolNotFound(record.Pool)
}

// TakeSaved keeps what another node's worker has saved of a session that is about to be
// moved here, for sessions.SavedKept. Empty Saved removes what was kept. Errors:
// payload_too_large; queue_full.
func (h *Host) TakeSaved(s driver.SavedSession) error {
	if err := driver.ValidateSessionID(s.ID); err != nil {
		return err
	}
	return h.sessions.Keep(s)
}
