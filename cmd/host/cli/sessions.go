package cli

import (
	"context"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/host/backend"
	"github.com/snakepit-go/snakepit/cmd/host/output"
)

func (p *program) sessionsCommand() *cobra.Command {
	var pool string
	cmd := p.command(&cobra.Command{
		Use:   "sessions [--pool P]",
		Short: "List the open sessions",
		Long: `List the open sessions, each with its node, its worker, and the time at which it expires unless it's
used. In a cluster, the list has the sessions of all nodes. Only a session's own node knows when it
expires, so EXPIRES is "-" for the sessions of other nodes. snakepit sessions show asks that node.`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.readRegistry(ctx, func(ctx context.Context, e backend.Host) error { return p.sessions(ctx, e, pool) })
	})
	cmd.AddCommand(p.sessionsShowCommand(), p.sessionsCloseCommand(), p.sessionsMoveCommand(), p.sessionsRestoreCommand())
	cmd.Flags().StringVar(&pool, "pool", "", "only the sessions of pool `P`")
	complete(cmd, "pool", p.completePool)
	return cmd
}

func (p *program) sessions(ctx context.Context, e backend.Host, pool string) error {
	if pool != "" {
		if err := checkPool(ctx, e, pool); err != nil {
			return err
		}
	}
	list, err := e.Sessions(ctx, pool)
	if err != nil {
		return err
	}
	list = byNodeName(ctx, e, list)
	if p.json() {
		return output.JSON(p.stdout, output.Filled(list))
	}
	return printSessions(p.stdout, list, time.Now())
}

// byNodeName replaces the id of each session's node by the name that people know.
func byNodeName(ctx context.Context, e backend.Host, list []backend.SessionStatus) []backend.SessionStatus {
	if len(list) == 0 {
		return list
	}
	h, ok := e.(backend.ClusterReader)
	if !ok {
		return list
	}
	c, err := h.Cluster(ctx)
	if err != nil {
		return list
	}
	list = slices.Clone(list)
	for i := range list {
		if n, known := c.Node(list[i].Node); known {
			list[i].Node = c.Reference(n)
		}
	}
	return list
}

func printSessions(w io.Writer, list []backend.SessionStatus, now time.Time) error {
	rows := [][]string{{"ID", "POOL", "NODE", "WORKER", "EPOCH", "OPENED", "EXPIRES"}}
	for _, s := range list {
		rows = append(rows, []string{s.ID, s.Pool, s.Node, s.Worker, strconv.FormatUint(s.Epoch, 10), output.Ago(s.OpenedAt, now), expiresText(s, now)})
	}
	return output.Table(w, rows)
}

// expiresText says when a session expires. The text is empty if the host that was asked can't know
// that.
func expiresText(s backend.SessionStatus, now time.Time) string {
	switch {
	case !s.ExpiresAt.IsZero():
		return "in " + output.Span(s.ExpiresAt.Sub(now).Seconds())
	case s.Away:
		return ""
	}
	return "never"
}
