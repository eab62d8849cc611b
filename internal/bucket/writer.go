package bucket

import (
	"cmp"
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/bucket/report"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/files"
)

// Source is the host that is backed up.
type Source interface {
	// Identity returns the cluster's id, and the generation of its epochs.
	Identity() (cluster string, generation uint64)
	// WriteRegistry writes the registry to w, and passes the checkpoints to memory unless that is nil.
	WriteRegistry(ctx context.Context, w io.Writer, memory checkpoint.Sink) (checkpoint.BackupReport, error)
	// Bundles lists the hashes of the deployed code that the nodes keep.
	Bundles() (kept []string, inForce string)
	// OpenBundle opens a bundle's archive.
	OpenBundle(ctx context.Context, hash string) (io.ReadCloser, error)
}

// Config configures a [Writer].
type Config struct {
	Driver   Driver
	Registry Registry
	Source   Source
	Node     string // its name
	Log      hclog.Logger
	// WithJobs passes use a copy of the host's store of jobs, if it has one. Nil: it has none. After jobstore.ErrDamaged,
	// the backup goes on without the jobs.
	WithJobs func(ctx context.Context, use func(store io.Reader, size int64) error) error
	// HoldJobs keeps jobs from changing sessions until release. Nil: there are none.
	HoldJobs func() (release func())

	// The knobs backup_*.
	Dir      files.BucketURL // zero: there is no schedule
	Interval time.Duration
	Keep     int
	Memory   bool
	Options  Options
}

// Writer writes a node's backups, on demand and on a schedule.
type Writer struct {
	cfg     Config
	started time.Time
	lockErr atomic.Pointer[error] // why the backup that is due couldn't get or keep the lock
}

// NewWriter starts nothing.
func NewWriter(cfg Config) *Writer { return &Writer{cfg: cfg, started: time.Now()} }

// Progress counts the bytes of a backup.
type Progress = report.Progress

// Report describes a backup that was written.
type Report = report.Backup

// Write waits until no other backup of the cluster is under way, writes a backup, and prunes the prefix.
// withMemory takes the place of Config.Memory.
func (w *Writer) Write(ctx context.Context, to files.BucketURL, withMemory bool, progress *Progress) (r Report, err error) {
	_, generation := w.cfg.Source.Identity()
	err = withLock(ctx, w.cfg.Registry, generation, func(ctx context.Context, l *lock) error {
		r, err = w.write(ctx, l, to, withMemory, progress)
		if to == w.cfg.Dir {
			_ = w.noteOutcome(ctx, r, err) // Without the note, the schedule goes on as before.
		}
		return err
	})
	return r, err
}

func (w *Writer) write(ctx context.Context, l *lock, to files.BucketURL, withMemory bool, progress *Progress) (Report, error) {
	store, err := w.cfg.Driver(ctx, to, w.cfg.Options)
	if err != nil {
		return Report{}, err
	}
	defer store.Close()
	p := &prefix{store: store, at: to, next: entry{index: w.newIndex(l, withMemory)}}
	if err := p.open(ctx, l, w.cfg.Interval); err != nil {
		return Report{}, err
	}
	began := time.Now()
	memory, err := newUpload(ctx, p, progress).run(w.cfg)
	if err != nil {
		return Report{}, err
	}
	expired, planErr := p.planPruning(ctx, w.cfg.Keep)
	p.next.Interval = w.intervalAt(p) + time.Since(began)
	size, err := p.commit(ctx, l)
	if err != nil {
		return Report{}, err
	}
	progress.Uploaded.Add(size)
	r := Report{Name: nameOf(p.next.key), Began: began, Memory: memory, Lacks: p.next.Lacks}
	w.cfg.Log.Info("a backup was written", "to", to.String(), "backup", r.Name, "uploaded", progress.Uploaded.Load())
	if err := cmp.Or(planErr, p.prune(ctx, l, expired)); err != nil {
		r.Unpruned = err.Error()
	}
	return r, nil
}

// intervalAt is the pause that the cluster makes between two backups to a prefix.
func (w *Writer) intervalAt(p *prefix) time.Duration {
	if p.at == w.cfg.Dir {
		return w.cfg.Interval
	}
	return max(unscheduledInterval, longestGap(append([]Object{{Key: p.next.key}}, p.indexes...)))
}

func (w *Writer) newIndex(l *lock, withMemory bool) *index {
	cluster, _ := w.cfg.Source.Identity()
	return &index{
		Format: format, Lineage: l.Lineage, Cluster: cluster, Generation: l.Generation, HasMemory: withMemory,
		Bundles: map[string][]string{}, Chunks: map[string]int64{},
	}
}
