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

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/backups"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *program) clusterBackupCommand() *cobra.Command {
	var withMemory bool
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "backup FILE|-|s3://BUCKET/PREFIX",
		Short: "Save the sessions to a file or a bucket",
		Long: `Save the sessions to a file or to stdout, while the host keeps running. The backup has their state,
and the last checkpoint of each ctx.session.memory from whichever node has it. It also has the
nodes, the records of processes, and the stored jobs unless they are in PostgreSQL. It includes every
write that was acknowledged before it began. This also works for a host that isn't in a cluster.

If a checkpoint can't be read, the backup is written without it to FILE.partial, and the command
names the session and fails. A damaged store of jobs is left out in the same way.

An existing file is replaced only once the new backup is complete and on disk. The backup contains
the data of sessions, so protect it accordingly. With the knob backup_dir, a host writes backups on
a schedule.

The host itself writes a backup to s3://BUCKET/PREFIX, with the AWS_ variables of its environment.
That backup has the deployed code too. The host uploads only what the bucket lacks, and then deletes
the prefix's backups beyond backup_keep.`,
		Example: `  snakepit cluster backup /var/backups/snakepit-$(date +%F)
  snakepit cluster backup - | ssh vault 'cat > snakepit.backup'
  snakepit cluster backup s3://backups/shop`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, args []string) error {
		request := &snakepitv1.ClusterBackupRequest{Memory: withMemory && cmd.Flags().Changed("memory"), WithoutMemory: !withMemory}
		if files.IsBucketURL(args[0]) {
			return p.backupToBucket(ctx, args[0], request)
		}
		if args[0] == "-" && output.IsTerminal(p.stdout) {
			return output.Usagef("a backup is binary data: redirect stdout to a file, or name one")
		}
		return p.withNode(ctx, func(ctx context.Context, h backend.Node) error {
			b := &backupRun{host: h, request: request}
			if err := p.clusterBackup(ctx, b, args[0]); err != nil {
				return err
			}
			return b.reportLacking(p.stderr)
		})
	})
	cmd.Flags().BoolVar(&withMemory, "memory", true, "include the sessions' memory; without the flag, the knob backup_memory decides")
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
	_, err = fmt.Fprintf(p.stdout, "backed up file=%s bytes=%d with_memory=%d\n", output.Cell(b.file), size, b.memory.GetIncluded())
	return err
}

// backupRun is one backup of a host.
type backupRun struct {
	host    backend.ClusterReader
	request *snakepitv1.ClusterBackupRequest
	memory  *snakepitv1.ClusterBackupMemory // set by write; nil: no session has a checkpoint, and no jobs are left out
	file    string                          // set by writeFile
}

// writeFile writes the backup to path, or beside path if it lacks something that it was to include.
func (b *backupRun) writeFile(ctx context.Context, path string) (size int64, err error) {
	b.file = path
	size, err = backups.WriteFile(path, func(w io.Writer) error {
		err := b.write(ctx, w)
		if err == nil && len(b.memory.GetReasons()) > 0 {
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
	b.memory, err = b.host.BackupWith(ctx, w, b.request)
	return err
}

// reportLacking tells of what the backup lacks. That is an error if the backup was to include it.
func (b *backupRun) reportLacking(stderr io.Writer) error {
	var lacks, cures []string
	reasons := b.memory.GetReasons()
	if b.memory.GetLacksJobs() && len(reasons) > 0 {
		lacks, reasons = append(lacks, "the stored jobs ("+reasons[0]+")"), reasons[1:]
		cures = append(cures, "keep an older backup for the jobs")
	}
	lacking := b.memory.GetLacking()
	if len(reasons) > 0 {
		lacks = append(lacks, fmt.Sprintf("the memory of %d of %d sessions: %s", lacking, lacking+b.memory.GetIncluded(), strings.Join(reasons, "; ")))
		cures = append(cures, "back up again when on_session_save works for those sessions and their nodes and disks are up, or close the sessions")
	} else if lacking > 0 {
		_, _ = fmt.Fprintf(stderr, "snakepit: sessions whose ctx.session.memory isn't in this backup: %d; --memory includes it\n", lacking)
	}
	if len(lacks) == 0 {
		return nil
	}
	e := errdefs.New(errdefs.NotFound, "the backup is written to %s, but lacks %s", cmp.Or(b.file, "stdout"), strings.Join(lacks, " and "))
	e.Hint = "the backup has everything else, including the sessions' state; " + strings.Join(cures, "; ")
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
