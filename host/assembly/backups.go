package assembly

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/backupfile"
	"github.com/snakepit-go/snakepit/internal/backups"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/jobstore"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// scheduleBackups returns the schedule that the knob backup_dir asks for; nil: none. A host
// without a data directory has no registry to back up. That's no error, since `snakepit call -c`
// starts such a host from a service's file.
func (h *Host) scheduleBackups() *backups.Schedule {
	dir := h.set.loaded.BackupDirectory()
	if dir == "" {
		return nil
	}
	if h.registry == nil {
		h.logger.Warn("backup_dir is ignored: this host has no data directory")
		return nil
	}
	if files.IsBucketURL(dir) { // newBucketWriter has that schedule.
		return nil
	}
	if whole, err := datadir.Absolute(dir); err == nil { // the program may change its folder
		dir = whole
	}
	node, _, _ := strings.Cut(h.registry.ID(), "-")
	return &backups.Schedule{
		Dir: dir, Node: node, Interval: h.set.host.BackupInterval, Keep: h.set.host.BackupKeep,
		Write: h.writeScheduledBackup, Disk: roomOf, Log: h.logger.Named("backups"),
	}
}

func roomOf(dir string) (free, size uint64) {
	disk := datadir.DiskOf(dir)
	return disk.Free, disk.Size
}

// writeScheduledBackup keeps a warning for as long as the latest backup lacks memory that it was to include.
func (h *Host) writeScheduledBackup(ctx context.Context, w io.Writer) error {
	report, err := h.writeBackup(ctx, w, h.set.host.BackupMemory)
	if err != nil {
		return err
	}
	if len(report.Reasons) == 0 {
		h.memory.backupWarning.Store(nil)
		return nil
	}
	h.memory.backupWarning.Store(new(fmt.Sprintf("the latest backup for backup_dir lacks the memory of %d sessions; %s", report.Lacking, report.Reasons[0])))
	return backups.ErrPartial
}

// hasBackupFailed reports whether the latest scheduled backup wasn't written, is partial, or is overdue.
func (h *Host) hasBackupFailed() bool {
	return h.backups.Err() != nil || h.memory.backupWarning.Load() != nil || h.bucketWarning() != ""
}

func (h *Host) writeBackup(ctx context.Context, w io.Writer, withMemory bool) (checkpoint.BackupReport, error) {
	release := h.jobs.HoldForBackup()
	defer release()
	err := h.withJobStore(ctx, func(store io.Reader, size int64) error { return backupfile.WriteJobs(w, store, size) })
	if err != nil {
		return checkpoint.BackupReport{}, err
	}
	w = jobstore.ReleaseAtWrite(w, release)
	if !withMemory {
		return h.registry.BackupWith(ctx, w, nil)
	}
	report, err := h.registry.BackupWith(ctx, w, h.memory.store)
	if report.Lacking > 0 {
		h.logger.Named("backups").Error("a backup lacks the memory of sessions", "sessions", report.Lacking, "reasons", strings.Join(report.Reasons, "; "))
	}
	return report, err
}

// registryBackups writes and reads backups for the API.
type registryBackups struct{ h *Host }

var _ rpc.ClusterRestore = registryBackups{}

// Backup implements rpc.ClusterBackup.
func (b registryBackups) Backup(ctx context.Context, w io.Writer, asked rpc.MemoryChoice) (*snakepitv1.ClusterBackupMemory, error) {
	r, err := b.h.writeBackup(ctx, w, b.includesMemory(asked))
	return &snakepitv1.ClusterBackupMemory{Included: uint64(r.Included), Lacking: uint64(r.Lacking), Reasons: r.Reasons}, err //nolint:gosec // counts aren't negative
}

func (b registryBackups) includesMemory(asked rpc.MemoryChoice) bool {
	return asked.GetMemory() || (b.h.set.host.BackupMemory && !asked.GetWithoutMemory())
}

// RestoreSessions implements rpc.ClusterRestore. The registry tells the nodes of a cluster of
// their sessions. The engine of a host by itself is told here.
func (b registryBackups) RestoreSessions(ctx context.Context, backup io.Reader, how driver.SessionRestore) (driver.RestoreCounts, error) {
	progress := how.OnSession
	how.OnSession = func(restored *driver.Session, counts driver.RestoreCounts) {
		if restored != nil && b.h.node == nil {
			b.h.engine.Peer().OwnerChanged(driver.OwnerChange{Session: *restored, Mine: true})
		}
		if progress != nil {
			progress(restored, counts)
		}
	}
	counts, err := b.h.registry.RestoreSessionsWith(ctx, backup, how, b.h.memory.store)
	if counts.Restored > 0 { // Only the level Error is logged by default.
		b.h.logger.Error("an operator has restored sessions from a backup", "restored", counts.Restored, "kept", counts.Kept, "of", counts.Total, "replace", how.Replace)
	}
	return counts, err
}
