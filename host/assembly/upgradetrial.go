package assembly

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/node"
	"github.com/snakepit-go/snakepit/host/internal/doors/upgrade"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// upgradeChecks are what a new process makes sure of while its predecessor still serves, and can go on.
type upgradeChecks struct {
	inherited *upgrade.Inheritance
	set       *settings
	dirs      *datadir.Dirs
	logger    hclog.Logger
	isForced  bool // a trial's failure that the old workers may have caused doesn't end the upgrade
}

// run returns the first failure. wantsPort says whether this host can take an HTTP port over.
func (c *upgradeChecks) run(ctx context.Context, wantsPort bool) error {
	if err := c.refuseToCloseOpenPort(ctx); err != nil {
		return err
	}
	if err := c.tryChangedPools(ctx); err != nil {
		return err
	}
	return c.askForPort(ctx, wantsPort)
}

// peekAtLedger reads a copy of a ledger whose host still runs, and holds its lock.
func peekAtLedger(path string) ([]ledger.Record, error) {
	content, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return nil, err
	}
	copied := path + ".copy"
	defer func() { _ = os.Remove(copied) }() // the next upgrade overwrites what is left
	if err := os.WriteFile(copied, content, 0o600); err != nil {
		return nil, err
	}
	return ledger.Read(copied)
}

// refuseToCloseOpenPort ends an upgrade that would cut this node off, while the predecessor still serves.
func (c *upgradeChecks) refuseToCloseOpenPort(ctx context.Context) error {
	err := node.CheckUpgrade(ctx, node.Config{
		Knobs: c.set.host, Dir: c.dirs.Registry(), SecretFile: c.set.loaded.ClusterSecretPath(), DefaultTLSDir: c.dirs.InData(defaultTLSFolder),
	})
	if err != nil {
		c.inherited.Refuse("", errdefs.Of(err))
	}
	return err
}

// askForPort fails for an address that can't be bound, while the last process can still go on.
func (c *upgradeChecks) askForPort(ctx context.Context, wantsPort bool) error {
	c.inherited.WantsPort = wantsPort && datadir.OffersPort(c.dirs.Data())
	if !c.inherited.WantsPort {
		return nil
	}
	if err := upgrade.CheckPortAddress(ctx, c.set.loaded.HTTPAddress(), datadir.HTTPPort(c.dirs.Data())); err != nil {
		return errdefs.Wrap(errdefs.InvalidConfig, err, "http_listen")
	}
	return nil
}

// tryChangedPools tries a worker of each pool for which the predecessor has none that this host would keep. It
// fails for a worker that doesn't start, while the predecessor still serves.
func (c *upgradeChecks) tryChangedPools(ctx context.Context) error {
	running, err := peekAtLedger(c.dirs.Ledger())
	if err != nil {
		c.logger.Warn("the upgrade tries all pools, since it can't tell which have changed", "error", err)
	}
	var warnings []string
	for _, p := range c.set.pools {
		spec := driver.Spec{Pool: p.Name, Command: p.Command, Settings: p.Settings, Timeout: p.StartTimeout}
		isKept := func(r ledger.Record) bool { return r.Pool == p.Name && r.Fingerprint == adaptercode.Digest(spec) }
		if slices.ContainsFunc(running, isKept) {
			continue
		}
		warning, err := c.tryBeforeUpgrade(ctx, spec)
		if err != nil {
			return err
		}
		if warning != "" {
			c.logger.Error(warning)
			warnings = append(warnings, warning)
		}
	}
	adaptercode.WriteWarnings(c.dirs.Data(), warnings)
	return nil
}

// tryBeforeUpgrade returns a warning for a failure that a forced upgrade passes over.
func (c *upgradeChecks) tryBeforeUpgrade(ctx context.Context, spec driver.Spec) (warning string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := c.inherited.KeepWaiting(spec.Pool, func() { cancel(errors.New("the old process has given up the upgrade")) })
	defer stop()
	cfg := plugin.Config{Secret: c.set.host.JoinToken, NoCgroups: true}
	err = withOwnLauncher(ctx, cfg, ownPaths(c.set.loaded, c.dirs.Data()), func(l *plugin.Launcher) error {
		return adaptercode.Try(ctx, l, spec, noHostTools{})
	})
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case err == nil:
		return "", nil
	case c.isForced && !adaptercode.IsBroken(err):
		const text = "a worker of pool %s hasn't started on trial; the upgrade goes on, since it's forced: %s"
		return fmt.Sprintf(text, spec.Pool, errdefs.Of(err).Message), nil
	}
	c.logger.Error("the upgrade ends, since a pool's workers can't start", "pool", spec.Pool, "error", err)
	refusal := *errdefs.Of(err)
	if !adaptercode.IsBroken(err) {
		const advice = "the trial gets no GPU; if the worker only lacks that, or a port or a lock that the old workers hold, run `snakepit upgrade --force`"
		refusal.Hint = strings.TrimPrefix(refusal.Hint+"; "+advice, "; ")
	}
	c.inherited.Refuse(spec.Pool, &refusal)
	return "", err
}
