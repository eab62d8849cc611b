package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/storedjobs"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/access"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/identity"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// diskReserve is the room that new jobs leave to the registry, and to the outcomes of stored jobs.
const diskReserve = 32 << 20

// defaultRecordTTL is how long a failed job stays, unless job_ttl is set.
const defaultRecordTTL = 30 * 24 * time.Hour

// jobsFormatLevel is the level of the registry's rules whose nodes read format 2 of the jobs.
const jobsFormatLevel = 7

// newStoredJobs is host.Config.StoredJobs.
func (h *Host) newStoredJobs(engine *host.Host, lookups jobs.Lookups) jobs.Stored {
	k := h.set.host
	cfg := storedjobs.Config{
		Engine: engine, Driver: h.cfg.Jobs, IsNode: h.node != nil, Issuer: k.JWTIssuer, Timeout: k.StreamTimeout, SkipsSchedules: h.cfg.SkipSchedules,
		Store: jobstore.Config{
			URL: k.JobDatabase, Path: h.dirs.InData(jobstore.File), TTL: k.JobTTL, MaxJobs: int64(k.MaxJobs), MaxBytes: k.MaxJobBytes,
			Log: h.logger.Named("jobs"), AllNodesAreCurrent: func() bool { return h.node == nil || h.registry.Overview().Level >= jobsFormatLevel },
		},
		Owner:    func() string { return h.registry.Overview().Cluster },
		MayStart: h.mayStartJobs, Token: h.tokenNamed, CheckRoom: h.checkRoomForJob, Audit: h.auditJobs,
	}
	if h.registry != nil {
		cfg.Store.Node = h.registry.ID()
	}
	cfg.Store.RecordTTL = k.JobTTL
	if h.set.loaded.Origin("job_ttl").IsDefault() {
		cfg.Store.RecordTTL = defaultRecordTTL
	}
	if k.CallIDs != "memory" {
		cfg.IDsLast = k.ResultTTL
	}
	h.jobs = storedjobs.New(cfg, lookups)
	return h.jobs
}

// misfits says which waiting jobs don't fit a pool's tools after a change, or why that isn't known; empty: all fit.
func (h *Host) misfits(ctx context.Context, pool string, before []driver.OfferedTool, after []driver.Tool) string {
	text, err := h.jobs.Misfits(ctx, pool, before, after)
	if err != nil {
		return fmt.Sprintf("the tools of pool %s change, and its waiting jobs can't be checked: %s", pool, errdefs.MessageOf(err))
	}
	return text
}

// reloadBesideJobs reloads a pool. If waiting jobs don't fit its tools afterwards, its last step is told again with that warning.
func (h *Host) reloadBesideJobs(ctx context.Context, name string, opts host.ReloadOptions) error {
	before, last := h.engine.Tools(name), poolstatus.ReloadProgress{Pool: name}
	tell := func(step poolstatus.ReloadProgress) {
		last = step
		if opts.Progress != nil {
			opts.Progress(step)
		}
	}
	err := h.reloadPool(ctx, name, host.ReloadOptions{Progress: tell})
	last.Worker, last.Warning = "", h.warnOfMisfits(ctx, name, before)
	if last.Warning != "" {
		tell(last)
	}
	return err
}

// warnOfMisfits logs and returns the misfits of a pool that had some tools before a reload.
func (h *Host) warnOfMisfits(ctx context.Context, pool string, before []driver.OfferedTool) string {
	var after []driver.Tool
	for _, t := range h.engine.Tools(pool) {
		after = append(after, t.Tool)
	}
	text := h.misfits(ctx, pool, before, after)
	if text != "" {
		h.logger.Error(text)
	}
	return text
}

// mayStartJobs is false until Start returns, and once this host or node hands its work on.
func (h *Host) mayStartJobs() bool {
	if !pool.IsDone(h.complete) || h.stopping() {
		return false
	}
	return h.node == nil || (!h.node.HasDrain() && h.registry.LeaseLeft() > 0 && !h.registry.Behind())
}

// awaitRunningJobs holds a stop back, while the host serves, until no job runs that the stop would fail.
func (h *Host) awaitRunningJobs(ctx context.Context) {
	h.jobs.BeginStop()
	notice := h.stopNotice()
	if notice == "" {
		return
	}
	h.logger.Error(notice) // Only the level Error is logged by default.
	h.recordStopping(notice)
	ctx, cancel := context.WithTimeout(ctx, h.set.loaded.StopWait())
	defer cancel()
	awaitFact(ctx, func() bool { return h.jobs.Awaited() == "" })
}

// stopNotice says which jobs a stop waits for; empty: none.
func (h *Host) stopNotice() string {
	if !h.stopping() || h.isDetaching() || h.Heir() != 0 {
		return ""
	}
	awaited := h.jobs.Awaited()
	if awaited == "" {
		return ""
	}
	longest := cmp.Or(h.set.loaded.StopWait(), h.set.host.ShutdownTimeout)
	return fmt.Sprintf("the host stops when its running jobs have ended, or after %s: %s; a second signal or `snakepit stop --force` cuts them off", longest, awaited)
}

// awaitJobsOf lets the running jobs of some pools finish while the host serves, and begins no further ones there.
func (h *Host) awaitJobsOf(ctx context.Context, pools []string) error {
	h.jobs.HoldPools(pools)
	var hasEnded bool
	awaitFact(ctx, func() bool {
		hasEnded = h.jobs.RunningIn(pools) == 0
		return hasEnded
	})
	if !hasEnded {
		return errdefs.Ended(ctx, "while the upgrade waited for the running jobs of the pools that it changes; this host goes on")
	}
	return nil
}

// leaveRunningJobs does for stored jobs in an upgrade what the API does for its clients' calls. Otherwise the engine would wait
// for the jobs, and all new calls with it.
func (h *Host) leaveRunningJobs(ctx context.Context, overdue time.Time) {
	if h.jobs.Running() == 0 {
		return
	}
	ctx, cancel := context.WithDeadline(ctx, overdue)
	defer cancel()
	awaitFact(ctx, func() bool { return h.jobs.Running() == 0 || h.Heir() == 0 || h.engine.Handover().LeaveCalls() }) //nolint:contextcheck // The save hooks have a time of their own.
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		h.engine.Handover().LeaveOverdueCalls() //nolint:contextcheck // as above
	}
}

func (h *Host) auditJobs(ctx context.Context, action string, r jobwire.Request, err error) {
	target := rpc.Target{Session: names.Cut(r.Session), Jobs: map[string]string{}}
	for name, value := range map[string]string{"state": string(r.State), "tool": r.Tool, "prefix": r.Prefix} {
		if value != "" {
			target.Jobs[name] = names.Cut(value)
		}
	}
	for name, at := range map[string]int64{"since": r.Since, "until": r.Until} {
		if at != 0 {
			target.Jobs[name] = jobwire.Time(at).UTC().Format(time.RFC3339)
		}
	}
	if r.Caller != "" {
		target.Tokens = []string{names.Cut(r.Caller)}
	}
	h.audit(ctx, action, target, err)
}

func (h *Host) tokenNamed(name string) (*access.Principal, error) {
	if name == identity.Console {
		return access.NewPrincipal(access.Token{Name: name, Role: access.Operate}), nil
	}
	if h.tokens.store == nil {
		return nil, access.Unauthenticated("this host has no tokens")
	}
	return h.tokens.store.ByName(name)
}

func (h *Host) checkRoomForJob(bytes int) error {
	d := datadir.DiskOf(h.dirs.Data())
	if d.Size == 0 || d.Free >= diskReserve+2*uint64(bytes) { //nolint:gosec // It's a length. The WAL has a second copy.
		return nil
	}
	e := errdefs.New(errdefs.DiskFull, "the disk of the data directory has only %d MiB left; this job wasn't stored", d.Free>>20)
	e.Hint = "make room there; the stored jobs go on"
	return e
}
