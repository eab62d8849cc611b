package assembly

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/adapters/exec"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/host/internal/logging"
	"github.com/snakepit-go/snakepit/internal/config"
)

// appliedConfig has the settings in force, which reloads, overrides and deploys replace.
type appliedConfig struct {
	atomic.Pointer[settings]

	cfg       Config
	started   *settings // the host's own knobs remain these
	logger    hclog.Logger
	logPolicy *logging.Policy

	changing         chan struct{} // capacity 1: held while the settings in force change
	overridesChanged chan struct{} // capacity 1: the overrides of pools may have changed
}

func newAppliedConfig(cfg Config, started *settings, logger hclog.Logger, policy *logging.Policy) *appliedConfig {
	a := &appliedConfig{
		cfg: cfg, started: started, logger: logger, logPolicy: policy,
		changing: make(chan struct{}, 1), overridesChanged: make(chan struct{}, 1),
	}
	a.onOverrides(nil) // followOverrides checks them once, whether or not they change
	a.Store(started)
	return a
}

// lock waits until no other goroutine changes the settings in force. The caller
// calls release once it has changed them.
func (a *appliedConfig) lock(ctx context.Context) (release func(), err error) {
	select {
	case a.changing <- struct{}{}:
		return func() { <-a.changing }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// onOverrides tells followOverrides that the overrides may have changed. It doesn't
// block.
func (a *appliedConfig) onOverrides(map[string]map[string]string) {
	select {
	case a.overridesChanged <- struct{}{}:
	default: // followOverrides hasn't looked since the last change
	}
}

// applyLogPolicy gives the log the categories and secrets of s. It also hides the secrets in force, and
// those with which the host was started, because workers with them may still run.
func (a *appliedConfig) applyLogPolicy(s settings) {
	a.logPolicy.Set(s.host.LogCategories, slices.Concat(s.loaded.Secrets(os.Environ()), a.Load().loaded.Secrets(nil), a.started.loaded.Secrets(nil)))
}

// logWarnings logs the warnings of a configuration.
func (a *appliedConfig) logWarnings(warnings []config.Warning) {
	for _, w := range warnings {
		a.logger.Warn(fmt.Sprintf("configuration: %s", w))
	}
}

// logNewWarnings logs the warnings of the new configuration, now, that the earlier one didn't have.
func (a *appliedConfig) logNewWarnings(was, now *config.Config) {
	isOld := func(w config.Warning) bool { return slices.Contains(was.Warnings, w) }
	a.logWarnings(slices.DeleteFunc(slices.Clone(now.Warnings), isOld))
}

func (a *appliedConfig) logChanges(changes []config.Change) {
	if len(changes) == 0 {
		a.logger.Info("the configuration was read again, and nothing has changed")
	}
	for _, c := range changes {
		args := []any{"knob", c.Knob, "pool", cmp.Or(c.Pool, "-"), "old", c.Old, "new", c.New}
		if c.Effect == config.ByRestart {
			a.logger.Warn("the configuration has changed, but this needs a restart of the host", args...)
			continue
		}
		a.logger.Info("the configuration has changed", args...)
	}
}

// changes returns the knobs that differ from the settings in force. Knobs that need a
// restart are compared with the settings that the host was started with.
func (a *appliedConfig) changes(next settings) []config.Change {
	byRestart := func(c config.Change) bool { return c.Effect == config.ByRestart }
	held := slices.DeleteFunc(a.Load().loaded.Changes(next.loaded), byRestart)
	waiting := slices.DeleteFunc(a.started.loaded.Changes(next.loaded), func(c config.Change) bool { return !byRestart(c) || c.Knob == poolsKnob })
	return slices.Concat(held, a.movedInterpreters(next, held), waiting)
}

// movedInterpreters returns a change for each pool that gets another environment, unless a change
// among listed replaces that pool's workers already. No knob shows the new environment if only a
// file of requirements or a local package has changed.
func (a *appliedConfig) movedInterpreters(next settings, listed []config.Change) (all []config.Change) {
	kept := a.keptPools(next)
	for i, was := range a.Load().pools {
		before, after := was.Command.Path, kept[i].Command.Path
		replaced := slices.ContainsFunc(listed, func(c config.Change) bool {
			return c.Effect == config.ByWorkers && cmp.Or(c.Pool, was.Name) == was.Name
		})
		if before == after || replaced || strings.HasPrefix(was.Command.Adapter, exec.Prefix) {
			continue
		}
		all = append(all, config.Change{Pool: was.Name, Knob: "python", Old: before, New: after, Effect: config.ByWorkers})
	}
	return all
}

// keptPools returns the pools that the host has, each with its new configuration if there
// is one.
func (a *appliedConfig) keptPools(next settings) []pool.Config {
	var pools []pool.Config
	for _, now := range a.Load().pools {
		i := slices.IndexFunc(next.pools, func(p pool.Config) bool { return p.Name == now.Name })
		if i >= 0 {
			now = next.pools[i]
		}
		pools = append(pools, now)
	}
	return pools
}

// longestCancelGrace is the longest cancel_grace of all pools and a margin: a call that
// is cancelled may take that long to end.
func (a *appliedConfig) longestCancelGrace() time.Duration {
	var most time.Duration
	for _, p := range a.Load().pools {
		most = max(most, p.CancelGrace)
	}
	return most + apiStopTimeout
}
