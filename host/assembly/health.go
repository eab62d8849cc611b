package assembly

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Health is embed.Host.Health, which has its description.
func (h *Host) Health(ctx context.Context, part string) error {
	state := h.engine.Status().State // it takes the lock of each pool, so a deadlock shows
	pool, ofPool := strings.CutPrefix(part, "pools/")
	switch {
	case part == "live":
		return h.refuseEnded()
	case state == host.StateDraining || state == host.StateStopped:
		return errdefs.New(errdefs.Draining, "the host is stopping")
	case ofPool:
		return h.checkPools(ctx, []string{pool})[0]
	case part == "pools":
		return errors.Join(append(h.checkPools(ctx, h.poolNames()), h.checkDeployed())...)
	case part == "sessions":
		return h.checkLease()
	case part == "" || part == "snakepit.v1.Host":
		return errors.Join(append(h.checkPools(ctx, h.poolNames()), h.checkDeployed(), h.checkLease())...)
	}
	return errdefs.New(errdefs.PoolNotFound, "no health check %q: there are live, sessions, pools and pools/NAME", names.Cut(part))
}

// readiness is Health for /readyz. A load balancer must leave a drained node out, and an orchestrator must not take the
// next node away before the copies and the vote of the last one are replaced.
func (h *Host) readiness(ctx context.Context, part string) error {
	err := h.Health(ctx, part)
	switch {
	case err != nil || h.node == nil || (part != "" && part != "sessions"):
		return err
	case h.node.HasDrain():
		return errdefs.New(errdefs.Draining, "this node is drained until `snakepit cluster drain --undo`")
	}
	if err := h.memory.store.CheckRepaired(); err != nil {
		return err
	}
	return h.node.CheckVoters(ctx)
}

func (h *Host) checkPools(ctx context.Context, pools []string) []error {
	errs := make([]error, len(pools))
	var checks sync.WaitGroup
	for i, name := range pools {
		checks.Go(func() {
			if err := h.engine.CheckPool(ctx, name); err != nil {
				errs[i] = fmt.Errorf("pool %s: %w", names.Cut(name), err)
			}
		})
	}
	checks.Wait()
	return errs
}

func (h *Host) checkLease() error {
	if h.node == nil {
		return nil
	}
	if h.Quorum() && h.registry.LeaseLeft() > 0 {
		return h.checkCaughtUp()
	}
	return errdefs.New(errdefs.NoQuorum, "this node has no lease from a majority, and runs no calls of sessions")
}

func (h *Host) checkCaughtUp() error {
	if h.registry.Behind() {
		return errdefs.New(errdefs.NoQuorum, "this node is still catching up with the majority")
	}
	return nil
}

// failingPools lists the pools whose workers don't start or keep crashing, and the deployed pools that the host lacks.
func (h *Host) failingPools() (all []string) {
	if set := h.applied.Load(); set != nil && set.deployed.IsWithheld() {
		all = append(all, set.deployed.Pools...)
	}
	for _, p := range h.engine.Status().Pools {
		cannotStart := p.Ready == p.Claimed && p.LastStartError != ""
		if cannotStart || time.Now().Before(p.Breaker.RetryAt) {
			all = append(all, p.Name)
		}
	}
	return all
}
