package callids

import (
	"context"
	"errors"
	"time"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// reservedDigest marks a claim that keeps calls off the key of a stored job. It's stored, and lacks the bit onWorker.
	reservedDigest = 0x6a6f6220_6b657900
	// briefReservation holds once half of all ids are in use. It outlasts a call that has looked for the job too early.
	briefReservation = 5 * time.Second
)

// Reserve keeps calls from running under an id, for as long as the id of a long call lasts, or for most. It reports false if a call has the id.
// undo is for a job that wasn't stored. The last quarter of all ids is left to calls, and nothing is reserved if ids aren't claimed.
func (t *Table) Reserve(ctx context.Context, id string, most time.Duration) (isFree bool, undo func(), err error) {
	key, undo := replicated.ClaimKeyOf(id), func() {}
	if known := t.knownClaim(key); known.Digest == reservedDigest || t.Knows(id) {
		return known.Digest == reservedDigest, undo, nil
	}
	inUse := t.idsInUse()
	if t.cfg.Claims == nil || inUse >= t.cfg.MaxIDs*3/4 {
		return true, undo, nil
	}
	if inUse >= t.cfg.MaxIDs/2 {
		most = briefReservation
	}
	wanted := replicated.ClaimRequest{Key: key, Digest: reservedDigest, Life: min(t.cfg.FetchTimeout+t.cfg.ResultTTL, most), Limit: t.cfg.MaxIDs}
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
	e := errdefs.New(errdefs.Conflict, "a request with Prefer: respond-async has had this id as its key; this call hasn't run")
	e.Hint = "repeat that request as it was, or ask for the result of its job"
	return e
}
