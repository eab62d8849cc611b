package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

func (p *program) sessionsRestoreCommand() *cobra.Command {
	var replace bool
	var name string
	cmd := p.command(&cobra.Command{
		Use:   "restore FILE|s3://BUCKET/PREFIX [SESSION…] [--replace]",
		Short: "Restore sessions from a backup into the running host",
		Long: `Restore sessions with their state from a backup, into the running host or its cluster. If you name
no session, all are restored. FILE may be "-" for stdin. The nodes, the stored jobs and all other
sessions stay as they are. If the backup is damaged, nothing changes. After any other error, you can
repeat the command. From a bucket, the command reads the newest backup. A session whose checkpoint
that backup lacks gets its memory from the newest backup that has it, and the command names it.

Sessions get their ctx.session.memory back. Its checkpoints are code that workers run, so restore only
a file that you trust.

A session that is already open stays as it is, unless you pass --replace. With that flag, it gets
the backup's state and a new fencing token, and loses what it has in a worker's memory. A worker
that is running one of its calls at that moment is killed.`,
		Example: `  snakepit sessions restore /var/backups/snakepit
  snakepit sessions restore /var/backups/snakepit user-1 --replace`,
		Args: cobra.MinimumNArgs(1),
	}, func(ctx context.Context, args []string) error {
		var counts *snakepitv1.ClusterRestoreResponse
		err := p.readBackup(ctx, args[0], name, args[1:], func(backup io.Reader) error {
			return withHostAs(ctx, p, "this host takes no sessions from a backup", func(ctx context.Context, h backend.SessionRestorer) (err error) {
				counts, err = p.restoreSessions(ctx, h, backup, backend.RestoreOptions{Sessions: args[1:], Replace: replace})
				return err
			})
		})
		if err != nil {
			return err
		}
		return p.printRestoredSessions(counts)
	})
	addBackupFlag(cmd, &name)
	cmd.Flags().BoolVar(&replace, "replace", false, "give open sessions the backup's state too")
	return cmd
}

// restoredSessions is what `sessions restore` has done.
type restoredSessions struct {
	Restored uint64 `json:"restored" doc:"sessions that have the backup's state now"`
	Kept     uint64 `json:"kept" doc:"sessions that were open, and stay as they are"`

	WithoutMemory uint64 `json:"without_memory,omitempty" doc:"restored sessions that had a checkpoint, and begin with an empty memory"`
}

func (p *program) restoreSessions(ctx context.Context, h backend.SessionRestorer, backup io.Reader, o backend.RestoreOptions) (*snakepitv1.ClusterRestoreResponse, error) {
	bar := output.NewProgressBar(p.stderr)
	o.OnProgress = func(c *snakepitv1.ClusterRestoreResponse) {
		if done := c.GetRestored() + c.GetKept(); done < c.GetTotal() {
			bar.Show(snakepit.Progress{Done: float64(done), Total: float64(c.GetTotal()), Message: "sessions"})
		}
	}
	counts, err := h.RestoreSessions(ctx, backup, o)
	bar.End()
	if err != nil && counts.GetRestored() > 0 {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: at least %d of %d sessions were restored before this:\n", counts.GetRestored(), counts.GetTotal())
	}
	return counts, err
}

func (p *program) printRestoredSessions(counts *snakepitv1.ClusterRestoreResponse) error {
	p.noteEmptyMemories(counts.GetWithoutMemory())
	if p.json() {
		return output.JSON(p.stdout, restoredSessions{counts.GetRestored(), counts.GetKept(), counts.GetWithoutMemory()})
	}
	if counts.GetKept() > 0 {
		_, _ = fmt.Fprintln(p.stderr, "snakepit: sessions that are open were kept; --replace gives them the backup's state")
	}
	_, err := fmt.Fprintf(p.stdout, "restored sessions=%d kept=%d\n", counts.GetRestored(), counts.GetKept())
	return err
}

// noteEmptyMemories says how many sessions a restore has left without their checkpoint.
func (p *program) noteEmptyMemories(sessions uint64) {
	if sessions > 0 {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: sessions whose ctx.session.memory wasn't restored, and is empty: %d\n", sessions)
	}
}
