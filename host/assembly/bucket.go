package assembly

import (
	"cmp"
	"context"
	"io"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/internal/doors/rpc"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/defaults"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func errNoS3(reason errdefs.Reason, what string) error {
	e := errdefs.New(reason, "%s needs a client for S3, which this host's program lacks", what)
	e.Hint = "import github.com/snakepit-go/snakepit/host/s3, and set embed.Config.S3 to s3.Driver()"
	return e
}

// checkS3 refuses a bucket as backup_dir in a program that can't reach one.
func (s *settings) checkS3(cfg Config) error {
	if cfg.S3 == nil && files.IsBucketURL(s.host.BackupDir) {
		return errNoS3(errdefs.InvalidConfig, "backup_dir "+s.host.BackupDir)
	}
	return nil
}

// newBucketWriter returns nil for a host without a data directory, or without Config.S3.
func (h *Host) newBucketWriter() *bucket.Writer {
	if h.registry == nil || h.cfg.S3 == nil {
		return nil
	}
	knobs := h.set.host
	dir, _ := files.ParseBucketURL(knobs.BackupDir) // zero for a folder
	options := bucket.Options{Addressing: knobs.BackupAddressing}
	if knobs.BackupEncryption != "bucket" {
		options.Encryption, options.KMSKey = knobs.BackupEncryption, knobs.BackupKMSKey
	}
	return bucket.NewWriter(bucket.Config{
		Driver: h.cfg.S3, Registry: h.registry, Source: bucketSource{h.deploys, h.registry, h.memory.store},
		WithJobs: h.withJobStore, HoldJobs: h.jobs.HoldForBackup,
		Node: cmp.Or(knobs.Node, defaults.Node), Log: h.logger.Named("backups"),
		Dir: dir, Interval: knobs.BackupInterval, Keep: knobs.BackupKeep, Memory: knobs.BackupMemory, Options: options,
	})
}

// runBucketBackups follows the schedule until the host begins to stop, while it can still release the lock.
func (h *Host) runBucketBackups(ctx context.Context) {
	w := h.bucket.Load()
	if w == nil {
		return
	}
	ctx, release := h.untilShutdown(ctx)
	defer release()
	select {
	case <-h.registry.Ready():
		w.Run(ctx)
	case <-ctx.Done():
	}
}

func (h *Host) bucketWarning() string { return h.bucket.Load().Warning() }

// BackupToBucket writes a backup on demand. Package rpc finds it.
func (b registryBackups) BackupToBucket(ctx context.Context, to files.BucketURL, asked rpc.MemoryChoice, p *bucket.Progress) (bucket.Report, error) {
	w := b.h.bucket.Load()
	if w == nil {
		return bucket.Report{}, errNoS3(errdefs.Conflict, "a backup to "+to.String())
	}
	ctx, release := b.h.untilShutdown(ctx)
	defer release()
	r, err := w.Write(ctx, to, b.includesMemory(asked), p)
	if err != nil && b.h.stopping() {
		return r, errdefs.New(errdefs.Draining, "the host has begun to stop before the backup was whole; back up again")
	}
	return r, err
}

// bucketSource implements bucket.Source.
type bucketSource struct {
	*deploy.Reconciler

	registry *cluster.Node
	memory   *memorystore.Store
}

// Identity implements bucket.Source.
func (s bucketSource) Identity() (id string, generation uint64) {
	o := s.registry.Overview()
	return o.Cluster, o.Generation
}

// WriteRegistry implements bucket.Source.
func (s bucketSource) WriteRegistry(ctx context.Context, w io.Writer, memory checkpoint.Sink) (checkpoint.BackupReport, error) {
	if memory == nil {
		return s.registry.BackupWith(ctx, w, nil)
	}
	return s.registry.BackupWith(ctx, w, s.memory.ExportingTo(memory))
}
