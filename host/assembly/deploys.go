package assembly

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
)

// openDeploys makes the reconciler, and loads a version that was deployed while the host didn't run. The
// registry is open, and the engine isn't made yet.
func (h *Host) openDeploys(ctx context.Context) error {
	if h.set.deployed.store == nil {
		return nil
	}
	cfg := deploy.Config{
		Registry: h.registry, Store: h.set.deployed.store,
		Pools: &deployedPools{applied: h.applied, reloader: h.reloader, registry: h.registry, stranded: &h.stranded, mixed: map[string]bool{}},
		Runs:  h.set.deployed.Release, Logger: h.logger.Named("deploy"), Redact: h.logPolicy.Redact,
		FailingPools: h.failingPools, OnEnd: h.audit.recordRollout,
	}
	if h.node == nil {
		cfg.Alone = cmp.Or(h.set.host.Node, defaults.Node)
	}
	h.deploys = deploy.NewReconciler(cfg)
	if h.Quorum() {
		if err := h.deploys.Start(ctx, h.startWith); err != nil {
			return err
		}
	}
	if d := h.set.deployed; d.Dir != "" {
		const text = "the deployed version %d runs in the pools: %s; it replaces their configuration until `snakepit deploy --remove`\n"
		_, _ = fmt.Fprintf(h.cfg.progress(), text, d.Number, strings.Join(d.Pools, ", ")) // progress may be lost
	}
	return nil
}

// startWith replaces the release in the settings of a host that has no engine yet.
func (h *Host) startWith(ctx context.Context, r deploy.Release) error {
	defer h.announceWait()()
	next, err := h.applied.loadRelease(ctx, r)
	if err != nil {
		return err
	}
	h.applied.logNewWarnings(h.set.loaded, next.loaded)
	h.set.src, h.set.deployed = next.src, next.deployed
	h.set.replacePools(next)
	h.telemetry.SetPools(namesOf(next.pools))
	return nil
}

// followDeploys runs the reconciler once all of needs are closed, until ctx ends or the host begins to stop.
func followDeploys(ctx context.Context, deploys *deploy.Reconciler, stop *stopSignal, needs ...<-chan struct{}) {
	ctx, release := stop.untilShutdown(ctx)
	defer release()
	for _, needed := range needs {
		select {
		case <-needed:
		case <-ctx.Done():
			return
		}
	}
	deploys.Run(ctx)
}

// awaitPools blocks until the pools with which the host starts have their workers.
func awaitPools(ctx context.Context, set *settings, engine *host.Host, observe envbuilder.Observer, logger hclog.Logger) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, name := range namesOf(set.pools) {
		group.Go(func() error {
			if set.deployed.Has(name) {
				return awaitDeployedPool(ctx, engine, observe, logger, name)
			}
			err := engine.ReadyPool(ctx, name, 0)
			if slices.Contains(engine.Pools(), name) {
				return err
			}
			return nil // A reload has removed the pool meanwhile.
		})
	}
	return group.Wait()
}

// awaitDeployedPool doesn't fail for a pool that can't start, since only a running host can be rolled back.
func awaitDeployedPool(ctx context.Context, engine *host.Host, observe envbuilder.Observer, logger hclog.Logger, name string) error {
	ended := observe(name) // systemd's time for the start is reckoned from the host's own pools alone.
	defer ended()
	err := engine.ReadyPool(ctx, name, 0)
	if err == nil || ctx.Err() != nil {
		return err
	}
	logger.Error("a deployed pool can't start; the host goes on, and keeps trying", "pool", name, "error", err)
	return nil
}

// clientName names the client of a request: by its token, or else by its certificate.
func clientName(ctx context.Context) string {
	return cmp.Or(access.Of(ctx).Owner(), link.Caller(ctx).Name, "(local)")
}
