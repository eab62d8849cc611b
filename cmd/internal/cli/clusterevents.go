package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) clusterEventsCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "events",
		Short: "Show what has happened to the cluster",
		Long: `Show what has happened to the cluster, oldest first: nodes that went down, came back, joined or
left, changes of the leader, and sessions that moved. Each node remembers the last 1,000 events
since its own start, with the time at which it learned of them.`,
		Example: `  snakepit cluster events
  snakepit cluster events --host 10.0.0.2:7070 -o json`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return withHostAs(ctx, p, "this host isn't a node of a cluster", p.clusterEvents)
	})
}

func (p *program) clusterEvents(ctx context.Context, h backend.EventReader) error {
	all, err := h.Events(ctx)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, output.Filled(backend.NewClusterEvents(all)))
	}
	rows := [][]string{{"TIME", "EVENT"}}
	for _, e := range all {
		rows = append(rows, []string{e.At.Local().Format(time.DateTime), e.Text()})
	}
	return output.Table(p.stdout, rows)
}
