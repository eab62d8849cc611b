package callids

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/snakepit-go/snakepit/internal/replicated"
	"github.com/snakepit-go/snakepit/internal/sleep"
)

const (
	// maxLateClaims is how many inherited ids are claimed at a time.
	maxLateClaims = 256
	// lateClaimsRetry is the pause while they can't be claimed.
	lateClaimsRetry = time.Second
)

// claimInherited claims the ids that this host has from a time without claims: from a host of an earlier
// version, or from a cluster that had such a node. It returns when that is done, or ctx ends.
func (t *Table) claimInherited(ctx context.Context) {
	select {
	case <-t.settled:
	case <-ctx.Done():
		return
	}
	for t.sessions.LeaseLost() || !t.cfg.Claims.Covers(0) || t.claimAll(ctx) != nil {
		if !sleep.For(ctx, lateClaimsRetry) {
			return
		}
	}
	t.allClaimSince.Store(new(time.Now()))
}

func (t *Table) claimAll(ctx context.Context) error {
	claiming, ctx := errgroup.WithContext(ctx)
	claiming.SetLimit(maxLateClaims)
	claim := func(key replicated.ClaimKey, life time.Duration) {
		if ctx.Err() != nil || t.knownClaim(key).Exists() {
			return
		}
		claiming.Go(func() error {
			_, _, err := t.cfg.Claims.Claim(ctx, replicated.ClaimRequest{Key: key, Life: life, Limit: t.cfg.MaxIDs})
			return err
		})
	}
	for _, found := range t.runs.Range { // a run that ends meanwhile is among the kept results
		if run, _ := found.(*namedRun); run.ticket == 0 {
			claim(run.key, t.claimLife(run.Deadline))
		}
	}
	t.kept.EachOwn(claim)
	return claiming.Wait()
}
