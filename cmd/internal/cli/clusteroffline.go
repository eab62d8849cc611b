package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) clusterRestoreCommand() *cobra.Command {
	var past uint64
	var name string
	cmd := p.command(&cobra.Command{
		Use:   "restore FILE|s3://BUCKET/PREFIX [--past N]",
		Short: "Create a registry from a backup, for a stopped host",
		Long: `Create a new cluster of one node in the data directory of a stopped host, with the sessions and
state of a backup. Other nodes then join it with empty data directories. FILE may be "-" for stdin.
If the directory already has a registry, that is renamed and not deleted. To take sessions from a
backup while the cluster keeps running, use snakepit sessions restore.

Sessions get their ctx.session.memory back. Checkpoints that the directory already has are renamed
too. So is its store of jobs, if the backup has one. After a restore, stored jobs are paused until
snakepit jobs resume.

From s3://BUCKET/PREFIX the command takes the newest backup that has its code and jobs. A session
whose checkpoint that backup lacks gets its memory from the newest backup that has it, and the command
names it. The command reaches the store by the AWS_ variables of its own environment.

The backup has the cluster's access tokens, but not their later revocations. So those tokens, and the
ones that a node's directory already has, are suspended until snakepit token confirm.

New fencing tokens are greater than those in the backup. Each restore or recovery starts a new
generation of tokens, which snakepit cluster status shows. If one took place after the backup was
made, pass its generation with --past, so that the new tokens are greater than that generation's
too.`,
		Example: `  snakepit cluster restore /var/backups/snakepit-2026-11-25 --data-dir /var/lib/snakepit
  snakepit cluster restore s3://backups/shop --data-dir /var/lib/snakepit`,
		Args: cobra.ExactArgs(1),
	}, func(ctx context.Context, args []string) error { return p.clusterRestore(ctx, args[0], name, past) })
	addBackupFlag(cmd, &name)
	cmd.Flags().Uint64Var(&past, "past", 0, "the latest generation `N` that the cluster had after the backup")
	complete(cmd, "past", cobra.NoFileCompletions)
	return cmd
}

func (p *program) clusterRestore(ctx context.Context, from, name string, past uint64) error {
	dir, err := p.stoppedDir("restore")
	if err != nil {
		return err
	}
	var r assembly.RegistryReport
	err = p.readBackup(ctx, from, name, nil, func(backup io.Reader) (err error) {
		r, err = p.offline.Restore(dir, backup, past)
		return err
	})
	if err != nil {
		return err
	}
	p.noteEmptyMemories(uint64(r.WithoutMemory)) //nolint:gosec // a count isn't negative
	if r.LacksJobs {
		_, _ = fmt.Fprintln(p.stderr, "snakepit: the backup's stored jobs are missing, since they were damaged; a store of jobs in the data directory stays as it is")
	}
	if r.HadNodes && !p.json() {
		_, _ = fmt.Fprintln(p.stderr, "snakepit: revocations after the backup may be lost: its tokens are suspended until `snakepit token confirm`; repeat each `snakepit cluster revoke`")
	}
	return p.printOffline("restored", r)
}

func (p *program) clusterRecoverCommand() *cobra.Command {
	var yes bool
	cmd := p.command(&cobra.Command{
		Use:   "recover --yes",
		Short: "Continue with what one node has, after damage or a lost majority",
		Long: `Turn the registry of a stopped host into a cluster of one node, after a majority of the nodes was
lost for good. Writes that this node hasn't received are lost. Without --yes nothing is changed.

  1. Make sure that the other nodes are off and stay off. If one comes back, there are two
     clusters with the same sessions.
  2. If several nodes are left, choose the one with the greatest "last" in
     snakepit cluster status -o json.
  3. Stop its host, run this, and start it as before, without --join.
  4. Let the other nodes join with empty data directories: snakepit cluster token.

The cluster gets a new id, and counts the other nodes as having left. It refuses them if they come
back with their old data. New fencing tokens are greater than all that this node knows of.

The command also accepts the loss in a damaged registry, if the host refuses to start and its error
names this command. The host keeps all that is sound, and take_loss() tells each session. Sessions of
which nothing is left begin empty. The damaged files are renamed and not deleted.`,
		Example: `  snakepit cluster recover --data-dir /var/lib/snakepit
  snakepit cluster recover --data-dir /var/lib/snakepit --yes`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error { return p.clusterRecover(yes) })
	cmd.Flags().BoolVar(&yes, "yes", false, "accept the loss, and confirm that any other nodes are off and stay off")
	return cmd
}

func (p *program) clusterRecover(yes bool) error {
	dir, err := p.stoppedDir("recover")
	if err != nil {
		return err
	}
	if !yes {
		return output.Usagef("this turns the registry in %s into a cluster of one node, and gives up all other nodes for good.\n"+
			"Writes that this node hasn't received, or has only in damaged files, are lost. If another node came back, there would be two\n"+
			"clusters with the same sessions. If the others are off and stay off, say --yes. `snakepit cluster recover --help` has the steps.", output.Clean(dir))
	}
	r, err := p.offline.Recover(dir)
	if err != nil {
		return err
	}
	return p.printOffline("recovered", r)
}

// stoppedDir returns the data directory for a command that works on a stopped host. It refuses --host.
func (p *program) stoppedDir(command string) (string, error) {
	if p.opts.host != "" {
		return "", output.Usagef("--host names a running host, but %s works on the data directory of a stopped one: use --data-dir DIR", command)
	}
	return p.dataDir()
}

func (p *program) printOffline(done string, r assembly.RegistryReport) error {
	if p.json() {
		return output.JSON(p.stdout, r)
	}
	if r.SetAside != "" {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: the registry that was there is kept as %s\n", output.Clean(r.SetAside))
	}
	if r.MemorySetAside != "" {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: the checkpoints that were there are kept as %s\n", output.Clean(r.MemorySetAside))
	}
	if r.JobsSetAside != "" {
		_, _ = fmt.Fprintf(p.stderr, "snakepit: the stored jobs that were there are kept as %s\n", output.Clean(r.JobsSetAside))
	}
	if r.HasJobs {
		_, _ = fmt.Fprintln(p.stderr, "snakepit: the backup's stored jobs are restored and paused, since some may have run since; `snakepit jobs resume` starts them")
	}
	_, err := fmt.Fprintf(p.stdout, "%s data_dir=%s sessions=%d\n", done, output.Cell(r.DataDir), r.Sessions)
	return err
}

// offline is what can be done to a registry while its host is stopped.
type offline interface {
	// Restore makes a data directory's registry anew, from a backup. The new epochs exceed the epochs
	// of the generation past.
	Restore(dataDir string, backup io.Reader, past uint64) (assembly.RegistryReport, error)
	// Recover turns a data directory's registry into the registry of a sole node.
	Recover(dataDir string) (assembly.RegistryReport, error)
}

// offlineHosts implements offline for the data directories of this machine.
type offlineHosts struct{}

// Restore implements offline.
func (offlineHosts) Restore(dataDir string, backup io.Reader, past uint64) (assembly.RegistryReport, error) {
	return assembly.Restore(dataDir, backup, past)
}

// Recover implements offline.
func (offlineHosts) Recover(dataDir string) (assembly.RegistryReport, error) {
	return assembly.Recover(dataDir)
}
