package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/cmd/internal/top"
)

func (p *program) topCommand() *cobra.Command {
	o := top.Options{Interval: time.Second}
	cmd := p.command(&cobra.Command{
		Use:   "top [--interval D] [--count N]",
		Short: "Watch pools and workers in the terminal",
		Long: `Watch the pools and workers of the running host. Rates and times are for the last interval. The
charts show all pools together.

  q, Ctrl-C   quit
  p, w        show pools, or workers
  c           show charts of calls, errors, times, queue and memory

If stdin or stdout isn't a terminal, or TERM is dumb, the command prints one table for each
interval. It goes on until Ctrl-C, or until it has printed --count tables.`,
		Example:           "  snakepit top\n  snakepit top --workers --pool default\n  snakepit top --count 1 -o json",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withHost(ctx, func(ctx context.Context, h backend.Host) error { return p.top(ctx, h, o) })
	})
	cmd.Flags().Var(&seconds{&o.Interval}, "interval", "take a sample every `D` (default 1s, at least 100ms)")
	cmd.Flags().IntVar(&o.Count, "count", 0, "end after `N` samples (default: run until stopped)")
	cmd.Flags().StringVar(&o.Pool, "pool", "", "only pool `P`")
	cmd.Flags().BoolVar(&o.Workers, "workers", false, "begin with the workers")
	cmd.Flags().BoolVar(&o.Charts, "charts", false, "begin with the charts, in a terminal")
	complete(cmd, "pool", p.completePool)
	return cmd
}

func (p *program) top(ctx context.Context, h backend.Host, o top.Options) error {
	if o.Pool != "" {
		if err := checkPool(ctx, h, o.Pool); err != nil {
			return err
		}
	}
	o.JSON = p.json()
	o.In, o.Out = p.stdin, p.stdout
	o.Getenv = p.getenv
	return top.Run(ctx, h, o)
}
