package assembly

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/storedjobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/jobs"
	"github.com/snakepit-go/snakepit/host/internal/engine/pool"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/replicated"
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
		MayStart: h.mayStartJobs, Token: h.tokens.byName, Audit: h.audit.recordJobs,
		CheckRoom: func(bytes int) error { return checkRoomForJob(h.dirs.Data(), bytes) },
	}
	if h.registry != nil {
		cfg.Store.Node, cfg.Store.HasLostRegistry = h.registry.ID(), h.registry.HasLostAll()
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

// keepsBothForms is host.Config.KeepsBothForms. An earlier program would hand both forms to a token.
func (h *Host) keepsBothForms() bool {
	return h.registry == nil || h.registry.Level() >= replicated.FormRules
}

// describeMisfits says which waiting jobs don't fit a pool's tools after a change, or why that isn't known; empty: all fit.
func describeMisfits(ctx context.Context, stored *storedjobs.Layer, pool string, before []driver.OfferedTool, after []driver.Tool) string {
	text, err := stored.Misfits(ctx, pool, before, after)
	if err != nil {
		return fmt.Sprintf("the tools of pool %s change, and its waiting jobs can't be checked: %s", pool, errdefs.MessageOf(err))
	}
	return text
}

// mayStartJobs is false until Start returns, and once this host or node hands its work on.
func (h *Host) mayStartJobs() bool {
	if !pool.IsDone(h.complete) || h.stop.hasBegun() {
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
	if !h.stop.hasBegun() || h.isDetaching() || h.Heir() != 0 {
		return ""
	}
	awaited := h.jobs.Awaited()
	if awaited == "" {
		return ""
	}
	longest := cmp.Or(h.set.loaded.StopWait(), h.set.host.ShutdownTimeout)
	return fmt.Sprintf("the host stops when its running jobs have ended, or after %s: %s; a second signal or `snakepit stop --force` cuts them off", longest, awaited)
}

func checkRoomForJob(dataDir string, bytes int) error {
	d := datadir.DiskOf(dataDir)
	if d.Size == 0 || d.Free >= diskReserve+2*uint64(bytes) { //nolint:gosec // It's a length. The WAL has a second copy.
		return nil
	}
	e := errdefs.New(errdefs.DiskFull, "the disk of the data directory has only %d MiB left; this job wasn't stored", d.Free>>20)
	e.Hint = "make room there; the stored jobs go on"
	return e
}
