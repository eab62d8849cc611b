package durability

import (
	"context"
	"math"
	"slices"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// watchFrom is the part of a token's share that the whole store must hold before the Keeper adds up the tokens' bytes.
// Below it, no token is near its share.
const watchFrom = 0.75

// StoreUse says how full this node's store is, and which token has the most of it.
type StoreUse struct {
	Bytes, Limit           int64
	Owner                  string // empty: no token is near its share
	OwnerBytes, OwnerLimit int64
}

// StoreUse returns the current figures. They are zero if the host has no store.
func (k *Keeper) StoreUse(ctx context.Context) StoreUse {
	if !k.HasStore() {
		return StoreUse{}
	}
	use, isWatched := k.storeLimits()
	if isWatched {
		use.Owner, use.OwnerBytes, _ = k.byOwner.Largest(ctx)
		use.OwnerBytes = min(use.OwnerBytes, use.Bytes) // Copies of a session share their chunks.
	}
	return use
}

func (k *Keeper) storeLimits() (use StoreUse, isWatched bool) {
	use.Bytes, use.Limit = k.store.Room()
	use.OwnerLimit = int64(k.sharePerToken * float64(use.Limit))
	return use, use.OwnerLimit > 0 && use.OwnerLimit < use.Limit && float64(use.Bytes) >= watchFrom*float64(use.OwnerLimit)
}

// countBytes is the Scan of Keeper.byOwner. It counts the checkpoints that this node holds.
func (k *Keeper) countBytes(_ context.Context, add func(driver.SessionID, int64)) {
	self, _ := k.registry.Self()
	rows := k.records.Rows()
	for i := range rows {
		if r := &rows[i]; r.Owner == self.Node || slices.Contains(r.Nodes, self.Node) {
			add(r.Session, r.Size)
		}
	}
}

// reserveShare fails with session_quota if a new checkpoint, which the store has received, takes a token beyond its
// share. A checkpoint that doesn't grow always fits. The caller calls done once the record is written.
func (k *Keeper) reserveShare(ctx context.Context, s Session, row checkpoint.Row, size int64) (done func(), err error) {
	if s.Owner() == "" || size <= row.Size {
		return func() {}, nil
	}
	use, isWatched := k.storeLimits()
	if !isWatched {
		return func() {}, nil
	}
	limit := use.OwnerLimit
	if use.Bytes <= limit { // The token's sessions may add up to more, if they are copies that share their chunks.
		limit = math.MaxInt64
	}
	done, ok := k.byOwner.Reserve(ctx, row.Session, row.Size, size, limit)
	if !ok {
		e := errdefs.New(errdefs.SessionQuota, "the checkpoints of %s would exceed %d bytes, which is its share of max_memory_store", s.Owner(), limit)
		e.Hint = "keep less in the memory, or close sessions; or raise max_memory_store or session_share_per_token"
		return nil, e
	}
	return done, nil
}
