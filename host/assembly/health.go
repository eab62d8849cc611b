package assembly

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/assembly/internal/node"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Health is embed.Host.Health, which has its description.
func (h *Host) Health(ctx context.Context, part string) error {
	return h.health.check(ctx, part)
}

// healthChecks tell whether the host is live, and whether it can run calls.
type healthChecks struct {
	engine      *host.Host
	node        *node.Node // nil: the host isn't a node of a cluster
	registry    *cluster.Node
	memory      *memorystore.Store
	deploys     *deploy.Reconciler
	applied     *appliedConfig
	refuseEnded func() error
}

// check answers the health check with the name part.
func (c *healthChecks) check(ctx context.Context, part string) error {
	state := c.engine.Status().State // it takes the lock of each pool, so a deadlock shows
	pool, ofPool := strings.CutPrefix(part, "pools/")
	switch {
	case part == "live":
		return c.refuseEnded()
	case state == host.StateDraining || state == host.StateStopped:
		return errdefs.New(errdefs.Draining, "the host is stopping")
	case ofPool:
		return c.checkPools(ctx, []string{pool})[0]
	case part == "pools":
		return errors.Join(append(c.checkPools(ctx, c.engine.Pools()), c.checkDeployed())...)
	case part == "sessions":
		return c.checkLease()
	case part == "" || part == "snakepit.v1.Host":
		return errors.Join(append(c.checkPools(ctx, c.engine.Pools()), c.checkDeployed(), c.checkLease())...)
	}
	return errdefs.New(errdefs.PoolNotFound, "no health check %q: there are live, sessions, pools and pools/NAME", names.Cut(part))
}

// readiness is Health for /readyz. A load balancer must leave a drained node out, and an orchestrator must not take the
// next node away before the copies and the vote of the last one are replaced.
func (c *healthChecks) readiness(ctx context.Context, part string) error {
	err := c.check(ctx, part)
	switch {
	case err != nil || c.node == nil || (part != "" && part != "sessions"):
		return err
	case c.node.HasDrain():
		return errdefs.New(errdefs.Draining, "this node is drained until `snakepit cluster drain --undo`")
	}
	if err := c.memory.CheckRepaired(); err != nil {
		return err
	}
	return c.node.CheckVoters(ctx)
}

func (c *healthChecks) checkPools(ctx context.Context, pools []string) []error {
	errs := make([]error, len(pools))
	var checks sync.WaitGroup
	for i, name := range pools {
		checks.Go(func() {
			if err := c.engine.CheckPool(ctx, name); err != nil {
				errs[i] = fmt.Errorf("pool %s: %w", names.Cut(name), err)
			}
		})
	}
	checks.Wait()
	return errs
}

// checkDeployed fails while the host lacks the pools that are deployed.
func (c *healthChecks) checkDeployed() error {
	if d := c.applied.Load().deployed; d.IsWithheld() {
		return errdefs.New(errdefs.NoWorkers, "this node doesn't run the deployed version %d yet: `snakepit status` says why", d.Number)
	}
	if c.deploys.MustGiveWay(c.applied.Load().deployed.Release) {
		return errdefs.New(errdefs.NoWorkers, "this node has missed a deploy, and is catching up")
	}
	return nil
}

func (c *healthChecks) checkLease() error {
	if c.node == nil {
		return nil
	}
	if c.node.Quorum() && c.registry.LeaseLeft() > 0 {
		return c.checkCaughtUp()
	}
	return errdefs.New(errdefs.NoQuorum, "this node has no lease from a majority, and runs no calls of sessions")
}

func (c *healthChecks) checkCaughtUp() error {
	if c.registry.Behind() {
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
