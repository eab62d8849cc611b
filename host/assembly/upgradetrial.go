package assembly

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/ledger"
	"github.com/snakepit-go/snakepit/plugin"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// tryChangedPools tries a worker of each pool for which the predecessor has none that this host would keep. It
// fails for broken code, while the predecessor still serves.
func (h *Host) tryChangedPools(ctx context.Context) error {
	running, err := peekAtLedger(h.dirs.Ledger())
	if err != nil {
		h.logger.Warn("the upgrade tries all pools, since it can't tell which have changed", "error", err)
	}
	var warnings []string
	for _, p := range h.set.pools {
		spec := driver.Spec{Pool: p.Name, Command: p.Command, Settings: p.Settings, Timeout: p.StartTimeout}
		isKept := func(r ledger.Record) bool { return r.Pool == p.Name && r.Fingerprint == adaptercode.Digest(spec) }
		if slices.ContainsFunc(running, isKept) {
			continue
		}
		warning, err := h.tryBeforeUpgrade(ctx, spec)
		if err != nil {
			return err
		}
		if warning != "" {
			h.logger.Error(warning)
			warnings = append(warnings, warning)
		}
	}
	adaptercode.WriteWarnings(h.dirs.Data(), warnings)
	return nil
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

// tryBeforeUpgrade returns a warning for a failure that the old workers may have caused.
func (h *Host) tryBeforeUpgrade(ctx context.Context, spec driver.Spec) (warning string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := h.inherited.KeepWaiting(spec.Pool, func() { cancel(errors.New("the old process has given up the upgrade")) })
	defer stop()
	cfg := plugin.Config{Secret: h.set.host.JoinToken, NoCgroups: true}
	err = withOwnLauncher(ctx, cfg, ownPaths(h.set.loaded, h.dirs.Data()), func(l *plugin.Launcher) error {
		return adaptercode.Try(ctx, l, spec, noHostTools{})
	})
	switch {
	case ctx.Err() != nil:
		return "", context.Cause(ctx)
	case adaptercode.IsBroken(err):
		h.logger.Error("the upgrade ends, since a pool's workers can't start", "pool", spec.Pool, "error", err)
		h.inherited.Refuse(spec.Pool, errdefs.Of(err))
		return "", err
	case err != nil:
		const text = "a worker of pool %s hasn't started on trial; the upgrade goes on, since the old workers may be the cause: %s"
		return fmt.Sprintf(text, spec.Pool, errdefs.Of(err).Message), nil
	}
	return "", nil
}
