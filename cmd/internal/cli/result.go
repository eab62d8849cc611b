package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
)

func (p *program) resultCommand() *cobra.Command {
	var f callFlags
	cmd := p.command(&cobra.Command{
		Use:   "result ID",
		Short: "Print the result of a call or a job by its id",
		Long: `Print the result of the earlier call that was made with --id ID, or fail with that call's error.
This never runs a tool. If the call is still running, the command waits for it. Ctrl-C and --timeout
end only the wait, and don't cancel the call. The host keeps a result for the time of the knob
result_ttl, also across a crash or an upgrade.

If no call has the id, the command gives the result of the stored job with that id, and of a repeating
job its latest run's. A job's result is kept for job_ttl.`,
		Example: `  snakepit call charge order=17 --id order-17
  snakepit result order-17`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, args []string) error {
		f.id = args[0]
		return p.call(ctx, f, snakepit.ResultTool, nil, p.callOn)
	})
	cmd.Flags().BoolVar(&f.stream, "stream", false, "the call was a stream: print its chunks")
	cmd.Flags().StringVar(&f.session, "session", "", "in a cluster: ask the node that owns session `S`")
	cmd.Flags().Var(&seconds{&f.timeout}, "timeout", "wait for at most `TIME` (default: the knob call_timeout)")
	complete(cmd, "session", cobra.NoFileCompletions)
	complete(cmd, "timeout", cobra.NoFileCompletions)
	return cmd
}
