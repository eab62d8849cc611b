package callids

import (
	"context"
	"errors"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// reservedDigest marks a claim that keeps calls off the key of a stored job. It's stored, and lacks the bit onWorker.
const reservedDigest = 0x6a6f6220_6b657900

// Reserve keeps calls from running under an id, for as long as the id of a long call lasts. It reports false if a call has the id.
// undo is for a job that wasn't stored. Nothing is reserved once half of all ids are in use, or if ids aren't claimed.
func (t *Table) Reserve(ctx context.Context, id string) (isFree bool, undo func(), err error) {
	key, undo := replicated.ClaimKeyOf(id), func() {}
	if known := t.knownClaim(key); known.Digest == reservedDigest || t.Knows(id) {
		return known.Digest == reservedDigest, undo, nil
	}
	if t.cfg.Claims == nil || t.isCrowded() {
		return true, undo, nil
	}
	wanted := replicated.ClaimRequest{Key: key, Digest: reservedDigest, Life: t.cfg.FetchTimeout + t.cfg.ResultTTL, Limit: t.cfg.MaxIDs}
	claim, granted, err := t.cfg.Claims.Claim(ctx, wanted)
	switch {
	case errors.Is(err, replicated.ErrUnrecorded):
		return true, undo, nil
	case granted:
		undo = func() { _ = t.cfg.Claims.Release(context.WithoutCancel(ctx), key, claim.Ticket) } // The registry repeats a failed release.
	}
	return claim.Digest == reservedDigest, undo, err
}

// refuseReserved answers a request that has met a claim of Reserve.
func (l *lookup) refuseReserved(ctx context.Context) error {
	if !l.op.MayRun() {
		return l.notFound(ctx, l.Request)
	}
	e := errdefs.New(errdefs.Conflict, "a stored job has this id as its key; this call hasn't run")
	e.Hint = "ask for that job's result, or repeat its request with Prefer: respond-async"
	return e
}
