package assembly

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/events"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/config"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/toolhints"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// deployedPools implements deploy.Pools.
type deployedPools struct {
	applied  *appliedConfig
	reloader *reloader
	registry *cluster.Node
	stranded *strandedSessions

	mixed map[string]bool // the pools that may have workers of a switch that has failed; guarded by appliedConfig.lock
}

// Inspect implements deploy.Pools.
func (d *deployedPools) Inspect(dir string) (names []string, err error) {
	src := d.applied.Load().src
	if src.Deployed, err = (deployment{Release: deploy.Release{Dir: dir}}).source(); err != nil {
		return nil, err
	}
	loaded, err := config.Load(src)
	if err != nil {
		return nil, err
	}
	for _, p := range loaded.Pools {
		if folderOfKnob(p, "adapter") != dir {
			continue
		}
		if err := checkBundled(p, dir); err != nil {
			return nil, err
		}
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return names, nil
}

// Prepare implements deploy.Pools.
func (d *deployedPools) Prepare(ctx context.Context, r deploy.Release, step func(string)) (warnings []string, err error) {
	building := envbuilder.WithObserver(ctx, func(pool string) (ended func()) {
		step("building the environment of pool " + pool)
		return func() {}
	})
	next, err := d.applied.loadRelease(building, r)
	if err != nil {
		return nil, err
	}
	abandoned := d.abandonedPools(next)
	if len(abandoned) > 0 && r.ProtectsSessions {
		e := errdefs.New(errdefs.StartFailed, "%s", strings.Join(abandoned, "; "))
		e.Hint = "keep the pool under its name, move or close those sessions, or pass --protect-sessions=false"
		return nil, e
	}
	warnings = append(abandoned, next.deployWarnings()...)
	for _, pool := range missingFrom(namesOf(next.pools), d.reloader.engine.Pools()) {
		if warnings, err = d.checkJobs(ctx, r, pool, nil, warnings); err != nil {
			return warnings, err
		}
	}
	for _, p := range d.changedPools(next) {
		step("trying a worker of pool " + p.Name)
		trial, lacksGPU, err := tryPool(ctx, d.reloader.launcher, p, d.reloader.engine.CheckpointTrial(ctx, p.Name))
		if lacksGPU && err != nil && ctx.Err() == nil && !adaptercode.IsBroken(err) {
			warnings = append(warnings, fmt.Sprintf("no GPU is free, and without one a worker of pool %s doesn't start, so no checkpoint is tried: %v", p.Name, err))
			continue
		}
		if err == nil && r.ProtectsSessions {
			err = trial.refusal()
		}
		if err == nil {
			warnings, err = d.checkJobs(ctx, r, p.Name, trial.tools, warnings)
		}
		if err != nil {
			return warnings, err
		}
		d.stranded.note(d.registry, r.Bundle, trial)
		// The record keeps only the first warnings.
		warnings = slices.Concat(trial.warnings(), warnings, d.sharedTools(next, p.Name, trial.tools), d.changedTools(r, p.Name, trial.tools))
	}
	return warnings, d.checkRoom(ctx, r, next)
}

// checkJobs refuses tools with a wrong schedule, and those that a pool's waiting jobs don't fit.
// For a release that protects nothing, that becomes the first warning.
func (d *deployedPools) checkJobs(ctx context.Context, r deploy.Release, pool string, tools []driver.Tool, warnings []string) ([]string, error) {
	if err := d.reloader.jobs.CheckSchedules(pool, tools); err != nil && r.ProtectsSessions {
		return warnings, err
	} else if err != nil {
		warnings = slices.Insert(warnings, 0, errdefs.Of(err).Message)
	}
	misfits := describeMisfits(ctx, d.reloader.jobs, pool, d.reloader.engine.Tools(pool), tools)
	switch {
	case misfits == "":
		return warnings, nil
	case !r.ProtectsSessions:
		return slices.Insert(warnings, 0, misfits), nil
	}
	e := errdefs.New(errdefs.StartFailed, "%s", misfits)
	e.Hint = "let the tools take those jobs too, let the jobs finish or cancel them, or pass --protect-sessions=false"
	return warnings, e
}

// changedPools lists the pools that get other code.
func (d *deployedPools) changedPools(next settings) []pool.Config {
	return slices.DeleteFunc(slices.Clone(next.pools), func(p pool.Config) bool {
		now, _ := d.applied.Load().pool(p.Name)
		return reflect.DeepEqual(now.Command, p.Command)
	})
}

// checkRoom refuses a release that protects sessions, if some would lose calls for want of room for their checkpoints.
func (d *deployedPools) checkRoom(ctx context.Context, r deploy.Release, next settings) error {
	if !r.ProtectsSessions {
		return nil
	}
	for _, p := range d.changedPools(next) {
		if err := d.reloader.engine.CheckCheckpointRoom(ctx, p.Name); err != nil {
			e := errdefs.New(errdefs.DiskFull, "%s", err)
			e.Hint = "make room on the disk or raise max_memory_store, close those sessions, or pass --protect-sessions=false"
			return e
		}
	}
	return nil
}

// sharedTools warns if a pool of the host's own configuration has one of a deployed pool's tools.
func (d *deployedPools) sharedTools(next settings, pool string, tools []driver.Tool) []string {
	for _, other := range d.reloader.engine.Tools("") {
		_, stays := next.pool(other.Pool)
		isOwn := stays && other.Pool != pool && !next.deployed.Has(other.Pool)
		if isOwn && slices.ContainsFunc(tools, func(t driver.Tool) bool { return t.Name == other.Name }) {
			return []string{fmt.Sprintf("the pools %s and %s both have the tool %s, so its calls must name a pool; "+
				"to replace pool %[2]s, give the deployed pool that name", pool, other.Pool, other.Name)}
		}
	}
	return nil
}

// changedTools warns if a pool loses a tool, or gets one that another pool has now.
func (d *deployedPools) changedTools(r deploy.Release, pool string, tools []driver.Tool) (warnings []string) {
	now := d.reloader.engine.Tools("")
	var lost, taken, doubled []string
	for _, t := range now {
		willHave := slices.ContainsFunc(tools, func(next driver.Tool) bool { return next.Name == t.Name })
		has := slices.ContainsFunc(now, func(own driver.OfferedTool) bool { return own.Name == t.Name && own.Pool == pool })
		isDeployed := r.Has(t.Pool) || d.applied.Load().deployed.Has(t.Pool)
		switch {
		case t.Pool == pool && !willHave:
			lost = append(lost, t.Name)
		case willHave && !has && isDeployed:
			taken = append(taken, t.Name)
			if hasSchedule(t.Tool) && slices.ContainsFunc(tools, func(next driver.Tool) bool { return next.Name == t.Name && hasSchedule(next) }) {
				doubled = append(doubled, t.Name)
			}
		}
	}
	if len(lost) > 0 {
		warnings = append(warnings, fmt.Sprintf("pool %s loses tools, whose calls fail there from now on: %s", pool, names.Cut(strings.Join(lost, ", "))))
	}
	if len(taken) > 0 {
		warnings = append(warnings, fmt.Sprintf("pool %s gets tools of another pool; while both have them, calls must name a pool: %s", pool, names.Cut(strings.Join(taken, ", "))))
	}
	if len(doubled) > 0 {
		warnings = append(warnings, fmt.Sprintf("pool %s declares schedules that another pool has too, and each pool runs its own: %s", pool, names.Cut(strings.Join(doubled, ", "))))
	}
	return warnings
}

func hasSchedule(t driver.Tool) bool {
	hints := toolhints.Of(t)
	return hints.Cron != "" || hints.Every != 0
}

// Switch implements deploy.Pools. New pools come before the code that may call them. Without new pools,
// old pools go after the code that has called them.
func (d *deployedPools) Switch(ctx context.Context, r deploy.Release, warn func(string)) error {
	release, err := d.applied.lock(ctx)
	if err != nil {
		return err
	}
	defer release()
	next, err := d.applied.loadRelease(ctx, r)
	if err == nil {
		err = d.checkRoom(ctx, r, next) // Other nodes' turns may have taken long.
	}
	if err != nil {
		return err
	}
	replace := func(ctx context.Context, pools []pool.Config) error { return d.replaceWorkers(ctx, pools, warn) }
	steps := []func(context.Context, []pool.Config) error{replace, d.reloader.changePools}
	if len(missingFrom(d.reloader.engine.Pools(), namesOf(next.pools))) > 0 {
		slices.Reverse(steps)
	}
	for _, step := range steps {
		if err := step(ctx, next.pools); err != nil {
			return err
		}
	}
	d.applied.logNewWarnings(d.applied.Load().loaded, next.loaded)
	next.releaseCopies(d.applied.Swap(&next).pools)
	d.reloader.unloadable.noteNewWorkers()
	d.reloader.telemetry.Emit(events.Event{Kind: events.ConfigReloaded, Detail: fmt.Sprintf("deployed version: %d", r.Number)})
	return nil
}

// replaceWorkers reconfigures the pools that the engine has. A pool whose reload ends early gets its
// former command back, but keeps the workers that were replaced. The next call replaces those.
func (d *deployedPools) replaceWorkers(ctx context.Context, pools []pool.Config, warn func(string)) error {
	changes, err := d.reloader.engine.Reconfigure(ctx, pools)
	for _, c := range changes {
		warn(c.Warning)
		if c.Reload {
			d.mixed[c.Pool] = c.Err != nil
			err = cmp.Or(err, c.Err)
		}
	}
	if err != nil {
		return err
	}
	opts := host.ReloadOptions{Progress: func(step poolstatus.ReloadProgress) { warn(step.Warning) }}
	for _, p := range pools {
		if !d.mixed[p.Name] {
			continue
		}
		if err := d.reloader.engine.Reload(ctx, p.Name, opts); err != nil {
			return err
		}
	}
	clear(d.mixed)
	return nil
}

// abandonedPools has a sentence for each pool that next lacks, and in which sessions have a memory.
func (d *deployedPools) abandonedPools(next settings) (warnings []string) {
	withMemory := map[string]int{}
	for _, row := range d.registry.Memories().Rows() {
		if row.Exists() {
			withMemory[row.Pool]++
		}
	}
	for _, pool := range missingFrom(namesOf(next.pools), d.reloader.engine.Pools()) {
		if count := withMemory[pool]; count > 0 {
			const text = "the new version lacks pool %[1]s, so the calls of its sessions would fail (%[2]d with a memory); " +
				"`snakepit sessions move --from-pool %[1]s --pool OTHER` gives them to another pool"
			warnings = append(warnings, fmt.Sprintf(text, pool, count))
		}
	}
	return warnings
}
