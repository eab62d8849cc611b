package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) clusterCommand() *cobra.Command {
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "cluster",
		Short: "Manage hosts that share their sessions",
		Long: `Manage a cluster. Its hosts, called nodes, share their sessions, so that the other nodes can take
over the sessions of a lost node. snakepit manual cluster is the guide.

Each command talks to one node: the running host of the data directory, or the host that --host
names. That node passes the request on to the leader if needed. restore and recover instead work on
the data directory of a stopped host.

NODE is a node's name, its id, or the unique beginning of its id.`,
		Example: `  snakepit cluster status
  snakepit cluster token
  snakepit cluster backup /var/backups/snakepit`,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(context.Context, []string) error {
		printHelp(cmd, nil)
		return nil
	})
	cmd.AddCommand(p.clusterSubcommands()...)
	cmd.AddCommand(p.hiddenHelp())
	return cmd
}

// clusterSubcommands returns all subcommands of `cluster`.
func (p *program) clusterSubcommands() []*cobra.Command {
	return []*cobra.Command{
		p.findsOnlyHost(p.clusterStatusCommand()),
		p.findsOnlyHost(p.clusterEventsCommand()),
		p.clusterTokenCommand(),
		p.clusterDrainCommand(),
		p.clusterLeaveCommand(),
		p.clusterRemoveCommand(),
		p.clusterTransferCommand(),
		p.clusterRebalanceCommand(),
		p.clusterForgetCommand(),
		p.clusterBackupCommand(),
		p.clusterRestoreCommand(),
		p.clusterRecoverCommand(),
		p.clusterInitTLSCommand(),
		p.clusterCertificatesCommand(),
		p.clusterRevokeCommand(),
	}
}

// withNode runs f on the running host, as a node.
func (p *program) withNode(ctx context.Context, f func(ctx context.Context, h backend.Node) error) error {
	return withHostAs(ctx, p, "this host isn't a node of a cluster", f)
}

// withHostAs runs f on the running host. It fails with the text cannot if the host isn't a T.
func withHostAs[T any](ctx context.Context, p *program, cannot string, f func(ctx context.Context, h T) error) error {
	return p.withHost(ctx, hostAs(cannot, f))
}

func hostAs[T any](cannot string, f func(ctx context.Context, h T) error) func(context.Context, backend.Host) error {
	return func(ctx context.Context, e backend.Host) error {
		h, ok := e.(T)
		if !ok {
			return errdefs.New(errdefs.Conflict, "%s", cannot)
		}
		return withHint(f(ctx, h))
	}
}

// withHint adds what to do to errors that every command of a cluster can return.
func withHint(err error) error {
	hints := map[errdefs.Reason]string{
		errdefs.NoQuorum:       "`snakepit cluster status` says which nodes don't answer, and what to do",
		errdefs.OutcomeUnknown: "it may have been done: `snakepit cluster status` shows the state and the nodes that answer",
		errdefs.NotLeader:      "a leader is elected within seconds: try again; `snakepit cluster status` shows the nodes that answer",
	}
	var e *errdefs.Error
	if !errors.As(err, &e) || e.Hint != "" || hints[e.Reason] == "" {
		return err
	}
	out := *e
	out.Hint = hints[e.Reason]
	return &out
}
