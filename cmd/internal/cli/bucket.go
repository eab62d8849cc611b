package cli

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/s3"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// bucketBackups is a host that writes backups to buckets. A running one does.
type bucketBackups interface {
	BackupToBucket(
		ctx context.Context, r *snakepitv1.ClusterBackupToBucketRequest, progress func(done, total int64),
	) (*snakepitv1.ClusterBackupToBucketResponse, error)
}

func (p *program) backupToBucket(ctx context.Context, url string, asked *snakepitv1.ClusterBackupRequest) error {
	to, err := files.ParseBucketURL(url)
	if err != nil {
		return output.AsUsage(err)
	}
	return withHostAs(ctx, p, "this host can't write a backup to a bucket", func(ctx context.Context, h bucketBackups) error {
		bar := output.NewProgressBar(p.stderr)
		request := &snakepitv1.ClusterBackupToBucketRequest{Url: url, Memory: asked.GetMemory(), WithoutMemory: asked.GetWithoutMemory()}
		r, err := h.BackupToBucket(ctx, request, showBytes(bar))
		bar.End()
		if err != nil {
			return err
		}
		if err := p.printBucketBackup(to, r); err != nil {
			return err
		}
		if r.GetLacks() != "" {
			e := errdefs.New(errdefs.NotFound, "the backup is written, but lacks %s", r.GetLacks())
			e.Hint = "a restore takes that memory from an older backup, if one has it; back up again when on_session_save works for those sessions and their nodes and disks are up"
			if bucket.IsPassedOver(r.GetLacks()) {
				e.Hint = "a restore uses this backup only with --backup " + r.GetName() + "; back up again when that is mended"
			}
			return e
		}
		return (&backupRun{memory: r.GetMemory()}).reportLacking(p.stderr)
	})
}

func (p *program) printBucketBackup(to files.BucketURL, r *snakepitv1.ClusterBackupToBucketResponse) error {
	if r.GetUnpruned() != "" {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: old backups can't be removed: %s\n", output.Clean(r.GetUnpruned()))
	}
	if p.json() {
		return output.JSON(p.stdout, backupResult{
			Bytes: r.GetDone(), File: to.String(), Backup: r.GetName(), Uploaded: r.GetUploaded(),
			WithMemory: r.GetMemory().GetIncluded(), WithoutMemory: r.GetMemory().GetLacking(),
		})
	}
	_, err := fmt.Fprintf(p.stdout, "backed up to=%s backup=%s bytes=%d uploaded=%d with_memory=%d\n",
		output.Cell(to.String()), output.Cell(r.GetName()), r.GetDone(), r.GetUploaded(), r.GetMemory().GetIncluded())
	return err
}

func showBytes(bar *output.ProgressBar) func(done, total int64) {
	inMiB := func(bytes int64) float64 { return math.Ceil(float64(bytes)/(1<<20)*10) / 10 }
	return func(done, total int64) {
		message := "MiB"
		if total == 0 {
			message = "MiB: waiting for the store, or for another backup"
		}
		bar.Show(snakepit.Progress{Done: inMiB(done), Total: inMiB(total), Message: message})
	}
}

func addBackupFlag(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "backup", "", "take the backup `NAME` from the bucket, with only what it has")
	complete(cmd, "backup", cobra.NoFileCompletions)
}

// readBackup passes use the backup in a file, or in a bucket. name is the flag --backup, and sessions are those to
// restore; empty: all.
func (p *program) readBackup(ctx context.Context, from, name string, sessions []string, use func(io.Reader) error) error {
	if files.IsBucketURL(from) {
		return p.readFromBucket(ctx, from, name, sessions, use)
	}
	if name != "" {
		return output.Usagef("--backup chooses among the backups in s3://BUCKET/PREFIX, but a file has only one")
	}
	file, err := p.openBackup(from)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	return use(file)
}

func (p *program) readFromBucket(ctx context.Context, url, name string, sessions []string, use func(io.Reader) error) error {
	from, err := files.ParseBucketURL(url)
	if err != nil {
		return output.AsUsage(err)
	}
	var options bucket.Options
	if c, err := p.location(); err == nil { // A host that is named by its address needs no readable configuration.
		options.Addressing = c.BackupAddressing
	}
	store, err := s3.Driver()(ctx, from, options)
	if err != nil {
		return err
	}
	defer store.Close()
	b, err := bucket.Find(ctx, store, name)
	if err != nil {
		return err
	}
	p.describeChoice(b, sessions)
	bar := output.NewProgressBar(p.stderr)
	err = b.Read(ctx, showBytes(bar), func(f *bucket.File) error { return use(f) })
	bar.End()
	for _, hash := range b.LostBundles {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: the deployed code %.12s is damaged, and left out: deploy it again if you need it\n", output.Clean(hash))
	}
	return err
}

func (p *program) describeChoice(b *bucket.Backup, sessions []string) {
	say := func(format string, args ...any) {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: %s\n", output.Clean(fmt.Sprintf(format, args...)))
	}
	for _, newer := range b.Skipped {
		say("passing over a newer backup, which --backup can name: %s", newer)
	}
	say("reading the backup %s", b.Name)
	if b.Flaw != "" {
		say("that backup %s", b.Flaw)
	}
	if b.Predecessor != "" {
		say("that backup is of a restored cluster; if that was a rehearsal, --backup %s takes the last backup before it", b.Predecessor)
	}
	for _, gap := range b.Gaps {
		switch {
		case len(sessions) > 0 && !slices.Contains(sessions, string(gap.Session)):
		case gap.From == "":
			say("no backup that can be read has the memory of session %q", gap.Session)
		default:
			say("for the memory of session %q, passing over the backups that lack it, and reading the backup %s", gap.Session, gap.From)
		}
	}
}
