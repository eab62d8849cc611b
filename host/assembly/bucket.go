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
func (b *backupWriter) newBucketWriter(s3 bucket.Driver, deploys *deploy.Reconciler) *bucket.Writer {
	if b.registry == nil || s3 == nil {
		return nil
	}
	knobs := b.set.host
	dir, _ := files.ParseBucketURL(knobs.BackupDir) // zero for a folder
	options := bucket.Options{Addressing: knobs.BackupAddressing}
	if knobs.BackupEncryption != "bucket" {
		options.Encryption, options.KMSKey = knobs.BackupEncryption, knobs.BackupKMSKey
	}
	return bucket.NewWriter(bucket.Config{
		Driver: s3, Registry: b.registry, Source: bucketSource{deploys, b.registry, b.memory, b.engine.SaveForBackup},
		WithJobs: b.withJobStore, HoldJobs: b.jobs.HoldForBackup,
		Node: cmp.Or(knobs.Node, defaults.Node), Log: b.logger.Named("backups"),
		Dir: dir, Interval: knobs.BackupInterval, Keep: knobs.BackupKeep, Memory: knobs.BackupMemory, Options: options,
	})
}

// runBucket follows the schedule until the host begins to stop, while it can still release the lock.
func (b *backupWriter) runBucket(ctx context.Context) {
	if b.bucket == nil {
		return
	}
	ctx, release := b.stop.untilShutdown(ctx)
	defer release()
	select {
	case <-b.registry.Ready():
		b.bucket.Run(ctx)
	case <-ctx.Done():
	}
}

// bucketWarning may be called on nil, since a node asks for it while the host still starts.
func (b *backupWriter) bucketWarning() string {
	if b == nil {
		return ""
	}
	return b.bucket.Warning()
}

// BackupToBucket writes a backup on demand. Package rpc finds it.
func (b *backupWriter) BackupToBucket(ctx context.Context, to files.BucketURL, asked rpc.MemoryChoice, p *bucket.Progress) (bucket.Report, error) {
	if b.bucket == nil {
		return bucket.Report{}, errNoS3(errdefs.Conflict, "a backup to "+to.String())
	}
	ctx, release := b.stop.untilShutdown(ctx)
	defer release()
	r, err := b.bucket.Write(ctx, to, b.includesMemory(asked), p)
	if err != nil && b.stop.hasBegun() {
		return r, errdefs.New(errdefs.Draining, "the host has begun to stop before the backup was whole; back up again")
	}
	return r, err
}

// bucketSource implements bucket.Source.
type bucketSource struct {
	*deploy.Reconciler

	registry *cluster.Node
	memory   *memorystore.Store
	save     checkpoint.SaveHookFunc
}

// Identity implements bucket.Source.
func (s bucketSource) Identity() (id string, generation uint64) {
	o := s.registry.Overview()
	return o.Cluster, o.Generation
}

// WriteRegistry implements bucket.Source.
func (s bucketSource) WriteRegistry(ctx context.Context, w io.Writer, memory checkpoint.Sink) (checkpoint.BackupReport, error) {
	if memory == nil {
		return s.registry.BackupWith(ctx, w, nil, nil)
	}
	return s.registry.BackupWith(ctx, w, s.memory.ExportingTo(memory), s.save)
}
