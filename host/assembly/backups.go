package assembly

import (
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/storedjobs"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/backups"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// backupWriter writes backups by the schedule and for the API, and restores sessions from them.
type backupWriter struct {
	set      *settings
	dirs     *datadir.Dirs
	registry *cluster.Node // nil: there is nothing to back up
	isNode   bool
	engine   *host.Host
	memory   *memorystore.Store
	jobs     *storedjobs.Layer
	stop     *stopSignal
	logger   hclog.Logger

	schedule *backups.Schedule      // nil: none are written to a folder
	bucket   *bucket.Writer         // nil: the host can write to no bucket
	partial  atomic.Pointer[string] // a warning; nil: the latest scheduled backup has all that it was to include
}

var _ rpc.ClusterRestore = (*backupWriter)(nil)

func (h *Host) newBackupWriter() *backupWriter {
	b := &backupWriter{
		set: &h.set, dirs: h.dirs, registry: h.registry, isNode: h.node != nil, engine: h.engine,
		memory: h.memory.store, jobs: h.jobs, stop: h.stop, logger: h.logger,
	}
	b.schedule = b.newSchedule()
	b.bucket = b.newBucketWriter(h.cfg.S3, h.deploys)
	return b
}

// newSchedule returns the schedule that the knob backup_dir asks for; nil: none. A host
// without a data directory has no registry to back up. That's no error, since `snakepit call -c`
// starts such a host from a service's file.
func (b *backupWriter) newSchedule() *backups.Schedule {
	dir := b.set.loaded.BackupDirectory()
	if dir == "" {
		return nil
	}
	if b.registry == nil {
		b.logger.Warn("backup_dir is ignored: this host has no data directory")
		return nil
	}
	if files.IsBucketURL(dir) { // newBucketWriter has that schedule.
		return nil
	}
	if whole, err := datadir.Absolute(dir); err == nil { // the program may change its folder
		dir = whole
	}
	node, _, _ := strings.Cut(b.registry.ID(), "-")
	return &backups.Schedule{
		Dir: dir, Node: node, Interval: b.set.host.BackupInterval, Keep: b.set.host.BackupKeep,
		Write: b.writeScheduled, Disk: roomOf, Log: b.logger.Named("backups"),
	}
}

func roomOf(dir string) (free, size uint64) {
	disk := datadir.DiskOf(dir)
	return disk.Free, disk.Size
}

// writeScheduled keeps a warning for as long as the latest backup lacks something that it was to include.
func (b *backupWriter) writeScheduled(ctx context.Context, w io.Writer) error {
	report, err := b.write(ctx, w, b.set.host.BackupMemory)
	if err != nil {
		return err
	}
	var lacks []string
	if report.jobsLoss != "" {
		lacks = append(lacks, "the stored jobs ("+report.jobsLoss+")")
	}
	if len(report.Reasons) > 0 {
		lacks = append(lacks, fmt.Sprintf("the memory of %d sessions; %s", report.Lacking, report.Reasons[0]))
	}
	if len(lacks) == 0 {
		b.partial.Store(nil)
		return nil
	}
	b.partial.Store(new("the latest backup for backup_dir lacks " + strings.Join(lacks, " and ")))
	return backups.ErrPartial
}

func (b *backupWriter) warnings() (all []string) {
	if err := b.schedule.Err(); err != nil {
		all = append(all, "the latest backup for backup_dir wasn't written: "+err.Error())
	}
	if warning := b.partial.Load(); warning != nil {
		all = append(all, *warning)
	}
	if warning := b.bucketWarning(); warning != "" {
		all = append(all, warning)
	}
	return all
}

// hasFailed reports whether the latest scheduled backup wasn't written, is partial, or is overdue.
func (b *backupWriter) hasFailed() bool {
	return len(b.warnings()) > 0
}

// fileReport says what a backup file has.
type fileReport struct {
	checkpoint.BackupReport

	jobsLoss string // why it lacks the stored jobs; empty: it has them, or there are none
}

func (b *backupWriter) write(ctx context.Context, w io.Writer, withMemory bool) (report fileReport, err error) {
	release := b.jobs.HoldForBackup()
	defer release()
	if report.jobsLoss, err = b.writeJobs(ctx, w); err != nil {
		return report, err
	}
	report.BackupReport, err = b.writeSessions(ctx, jobstore.ReleaseAtWrite(w, release), withMemory)
	return report, err
}

func (b *backupWriter) writeSessions(ctx context.Context, w io.Writer, withMemory bool) (checkpoint.BackupReport, error) {
	if !withMemory {
		return b.registry.BackupWith(ctx, w, nil, nil)
	}
	report, err := b.registry.BackupWith(ctx, w, b.memory, b.engine.SaveForBackup)
	if report.Lacking > 0 {
		b.logger.Named("backups").Error("a backup lacks the memory of sessions", "sessions", report.Lacking, "reasons", strings.Join(report.Reasons, "; "))
	}
	return report, err
}

// Backup implements rpc.ClusterBackup.
func (b *backupWriter) Backup(ctx context.Context, w io.Writer, asked rpc.MemoryChoice) (*snakepitv1.ClusterBackupMemory, error) {
	r, err := b.write(ctx, w, b.includesMemory(asked))
	has := &snakepitv1.ClusterBackupMemory{Included: uint64(r.Included), Lacking: uint64(r.Lacking), Reasons: r.Reasons} //nolint:gosec // counts aren't negative
	if r.jobsLoss != "" {
		has.LacksJobs, has.Reasons = true, append([]string{r.jobsLoss}, r.Reasons...)
	}
	return has, err
}

func (b *backupWriter) includesMemory(asked rpc.MemoryChoice) bool {
	return asked.GetMemory() || (b.set.host.BackupMemory && !asked.GetWithoutMemory())
}

// RestoreSessions implements rpc.ClusterRestore. The registry tells the nodes of a cluster of
// their sessions. The engine of a host by itself is told here.
func (b *backupWriter) RestoreSessions(ctx context.Context, backup io.Reader, how driver.SessionRestore) (driver.RestoreCounts, error) {
	progress := how.OnSession
	how.OnSession = func(restored *driver.Session, counts driver.RestoreCounts) {
		if restored != nil && !b.isNode {
			b.engine.Peer().OwnerChanged(driver.OwnerChange{Session: *restored, Mine: true})
		}
		if progress != nil {
			progress(restored, counts)
		}
	}
	counts, err := b.registry.RestoreSessionsWith(ctx, backup, how, b.memory)
	if counts.Restored > 0 { // Only the level Error is logged by default.
		b.logger.Error("an operator has restored sessions from a backup", "restored", counts.Restored, "kept", counts.Kept, "of", counts.Total, "replace", how.Replace)
	}
	return counts, err
}
