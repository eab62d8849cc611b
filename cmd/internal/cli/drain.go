package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) drainCommand() *cobra.Command {
	return p.workerCommand(&cobra.Command{
		Use:   "drain WORKER",
		Short: "Replace a worker without failing a call",
		Long: `Take a worker out of service. A new worker starts first. Then the old one gets no new calls,
finishes its running calls, and stops. No call fails. If the new worker can't start, the command
fails and the old worker keeps serving. The command returns when the old worker is gone. Ctrl-C ends
only the command, and the host still completes the replacement.`,
		Example: `  snakepit drain default-1f2e3d4c-2`,
	}, "drained", backend.Host.DrainWorker)
}

func (p *program) killCommand() *cobra.Command {
	return p.workerCommand(&cobra.Command{
		Use:   "kill WORKER",
		Short: "Kill a worker at once",
		Long: `Kill a worker at once. Its running calls fail with worker_crashed, and may have run. Another
worker takes its place.`,
		Example: `  snakepit kill default-1f2e3d4c-2`,
	}, "killed", backend.Host.KillWorker)
}

// workerResult is what a command has done to a worker.
type workerResult struct {
	State  string `json:"state" doc:"drained or killed, depending on the command"`
	Worker string `json:"worker" doc:"the worker's id"`
}

// workerCommand is a command that does something to one worker, and says so.
func (p *program) workerCommand(cmd *cobra.Command, done string, do func(backend.Host, context.Context, string) error) *cobra.Command {
	cmd.Args = cobra.ExactArgs(1)
	cmd.ValidArgsFunction = p.completeWorker
	return p.command(cmd, func(ctx context.Context, args []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			if err := do(e, ctx, args[0]); err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, workerResult{done, args[0]})
			}
			_, err := fmt.Fprintf(p.stdout, "%s worker=%s\n", done, args[0])
			return err
		})
	})
}
