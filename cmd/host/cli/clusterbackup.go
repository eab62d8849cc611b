package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/host/backend"
	"github.com/snakepit-go/snakepit/cmd/host/output"
	"github.com/snakepit-go/snakepit/host/backups"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *program) clusterBackupCommand() *cobra.Command {
	var withMemory bool
	cmd := p.command(&cobra.Command{
		Use:   "backup FILE|-|s3://BUCKET/PREFIX [--memory]",
		Short: "Save the registry to a file or a bucket",
		Long: `Save the registry to a file or to stdout, while the host keeps running. The registry has the
sessions with their state, the nodes and the records of processes. The backup includes every write
that was acknowledged before it began. This also works for a host that isn't in a cluster.
The backup also has the stored jobs, unless they are in PostgreSQL.

With --memory, the backup also has the last checkpoint of each session's ctx.session.memory, from
whichever node has it. If a checkpoint can't be read, the backup is written without it to
FILE.partial, and the command names the session and fails.

An existing file is replaced only once the new backup is complete and on disk. The backup contains
the state of sessions, so protect it accordingly. With the knob backup_dir, a host writes backups on
a schedule.

The host itself writes a backup to s3://BUCKET/PREFIX, with the AWS_ variables of its environment.
That backup has the deployed code too, and the memory unless backup_memory is set to false. The host
uploads only what the bucket lacks, and then deletes the prefix's backups beyond backup_keep.`,
		Example: `  snakepit cluster backup /var/backups/snakepit-$(date +%F)
  snakepit cluster backup - --memory | ssh vault 'cat > snakepit.backup'
  snakepit cluster backup s3://backups/shop`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, args []string) error {
		if files.IsBucketURL(args[0]) {
			return p.backupToBucket(ctx, args[0], withMemory)
		}
		if args[0] == "-" && output.IsTerminal(p.stdout) {
			return output.Usagef("a backup is binary data: redirect stdout to a file, or name one")
		}
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error {
			b := &backupRun{host: h, withMemory: withMemory}
			if err := p.clusterBackup(ctx, b, args[0]); err != nil {
				return err
			}
			return b.reportLacking(p.stderr)
		})
	})
	cmd.Flags().BoolVar(&withMemory, "memory", false, "include the checkpoints of the sessions' memory")
	return cmd
}

// backupResult is what `cluster backup` has written.
type backupResult struct {
	Bytes int64  `json:"bytes" doc:"size of the backup"`
	File  string `json:"file" doc:"the file that was written, or the URL of the prefix"`

	WithMemory    uint64 `json:"with_memory,omitempty" doc:"sessions whose checkpoint is in the backup"`
	WithoutMemory uint64 `json:"without_memory,omitempty" doc:"sessions that have a checkpoint, which isn't in the backup"`

	Backup   string `json:"backup,omitempty" doc:"the backup's name in a bucket"`
	Uploaded int64  `json:"uploaded,omitempty" doc:"bytes that were sent to the bucket"`
}

// clusterBackup writes a backup to the file name; "-" is standard output.
func (p *program) clusterBackup(ctx context.Context, b *backupRun, name string) error {
	if name == "-" {
		return b.write(ctx, p.stdout)
	}
	path, err := p.file(name)
	if err != nil {
		return err
	}
	if st, err := os.Stat(path); err == nil && st.IsDir() {
		e := errdefs.New(errdefs.InvalidArguments, "%s is a folder, and a backup is one file; nothing was written", name)
		e.Hint = "name a file in that folder"
		return e
	}
	size, err := b.writeFile(ctx, path)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, backupResult{Bytes: size, File: b.file, WithMemory: b.memory.GetIncluded(), WithoutMemory: b.memory.GetLacking()})
	}
	line := fmt.Sprintf("backed up file=%s bytes=%d", output.Cell(b.file), size)
	if b.withMemory {
		line += fmt.Sprintf(" with_memory=%d", b.memory.GetIncluded())
	}
	_, err = fmt.Fprintln(p.stdout, line)
	return err
}

// memoryBackups is a host that can include the memory of sessions in a backup. A running one can.
type memoryBackups interface {
	BackupWith(ctx context.Context, w io.Writer, r *snakepitv1.ClusterBackupRequest) (*snakepitv1.ClusterBackupMemory, error)
}

// backupRun is one backup of a host.
type backupRun struct {
	host       backend.ClusterReader
	withMemory bool
	memory     *snakepitv1.ClusterBackupMemory // set by write; nil: no session has a checkpoint
	file       string                          // set by writeFile
}

// writeFile writes the backup to path, or beside path if it lacks memory that it was to include.
func (b *backupRun) writeFile(ctx context.Context, path string) (size int64, err error) {
	b.file = path
	size, err = backups.WriteFile(path, func(w io.Writer) error {
		err := b.write(ctx, w)
		if err == nil && b.withMemory && b.memory.GetLacking() > 0 {
			return backups.ErrPartial
		}
		return err
	})
	if errors.Is(err, backups.ErrPartial) {
		b.file += backups.PartialSuffix
		return size, nil
	}
	return size, err
}

func (b *backupRun) write(ctx context.Context, w io.Writer) (err error) {
	h, ok := b.host.(memoryBackups)
	switch {
	case ok:
		b.memory, err = h.BackupWith(ctx, w, &snakepitv1.ClusterBackupRequest{Memory: b.withMemory})
		return err
	case b.withMemory:
		return errdefs.New(errdefs.Unimplemented, "this host can't include the memory of sessions in a backup")
	}
	return b.host.Backup(ctx, w)
}

// reportLacking tells of the checkpoints that the backup lacks. They're an error if it was to include them.
func (b *backupRun) reportLacking(stderr io.Writer) error {
	lacking := b.memory.GetLacking()
	if lacking == 0 {
		return nil
	}
	if !b.withMemory {
		_, _ = fmt.Fprintf(stderr, "snakepit: sessions whose ctx.session.memory isn't in this backup: %d; --memory includes it\n", lacking)
		return nil
	}
	e := errdefs.New(errdefs.NotFound, "the backup is written to %s, but lacks the memory of %d of %d sessions: %s",
		cmp.Or(b.file, "stdout"), lacking, lacking+b.memory.GetIncluded(), strings.Join(b.memory.GetReasons(), "; "))
	e.Hint = "the backup has everything else, including their state; back up again when their nodes or disks are back, or close those sessions"
	return e
}

// openBackup opens the file that a command names; "-" is standard input.
func (p *program) openBackup(name string) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(p.stdin), nil
	}
	path, err := p.file(name)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, output.AsUsage(err)
	}
	return f, nil
}
