package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/loadgen"
	"github.com/snakepit-go/snakepit/internal/output"
)

const (
	benchDuration   = 5 * time.Second
	maxBenchCallers = 10_000
)

func (p *program) benchCommand() *cobra.Command {
	f := callFlags{quiet: true}
	var load loadgen.Load
	var warmup int64
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "bench [FILE.py[:CLASS]|FILE.yaml] TOOL [NAME=VALUE…]",
		Short: "Call a tool many times and print how fast it is",
		Long: `Call a tool many times, and print calls per second, latencies and a histogram. The tool really runs
each time. Name the host, the tool and its arguments as for snakepit call.

Each caller makes its next call as soon as its last call has ended. The calls of the warm-up aren't
measured, and if one of them fails, the command stops. Calls that fail later are counted, and the
exit code is then that of one of these failures. Ctrl-C ends the measurement and prints the results
so far.

With a file, the command measures a host in its own process, like a Go program with an embedded
host. Without a file, it measures a client of the running host.`,
		Example: `  snakepit bench add a=1 b=2
  snakepit bench tools.py predict pixels=@pixels.json --workers 4 --callers 16 --duration 30s
  snakepit bench add a=1 b=2 -n 1000 -o json`,
		Args:              toolFirst,
		ValidArgsFunction: p.completeCall,
	}, func(ctx context.Context, args []string) error {
		switch {
		case load.Callers < 1 || load.Callers > maxBenchCallers:
			return output.Usagef("--callers is %d; it must be 1 to %d", load.Callers, maxBenchCallers)
		case load.Calls < 0 || warmup < 0 || load.Duration < 0:
			return output.Usagef("--calls, --duration and --warmup can't be negative")
		case load.Calls == 0 && load.Duration == 0:
			load.Duration = benchDuration
		}
		return p.withTool(ctx, cmd, f, args, p.bench(load, warmup))
	})
	flags := cmd.Flags()
	flags.IntVar(&load.Callers, "callers", 1, "keep `N` calls in flight")
	flags.Int64VarP(&load.Calls, "calls", "n", 0, "end after `N` calls")
	flags.Var(&seconds{&load.Duration}, "duration", "end after `TIME` (default: 5s without --calls)")
	flags.Int64Var(&warmup, "warmup", 1, "first make `N` calls for each caller")
	for _, name := range []string{"callers", "calls", "duration", "warmup"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
	p.addCallFlags(cmd, &f)
	return cmd
}

func (p *program) bench(load loadgen.Load, warmup int64) toolRun {
	return func(ctx context.Context, e backend.Host, f callFlags, tool string, words []string) error {
		inv, _, err := p.invocation(ctx, e, f, tool, words)
		if err != nil {
			return err
		}
		inv.Timeout = f.timeout // in full, also after a wait for the tool's pool
		call := func(ctx context.Context, _ int) error {
			_, err := e.Call(ctx, inv)
			return asDeadline(err, inv)
		}
		if warmup > 0 {
			warming := loadgen.Load{Callers: load.Callers, Calls: warmup * int64(load.Callers)}
			if r := p.runLoad(ctx, warming, call); r.Err != nil {
				return r.Err
			}
		}
		r := p.runLoad(ctx, load, call)
		if err := p.printBench(newBenchReport(tool, load.Callers, &r)); err != nil {
			return err
		}
		return r.Err
	}
}

// runLoad runs a load with a progress bar.
func (p *program) runLoad(ctx context.Context, load loadgen.Load, call func(context.Context, int) error) loadgen.Result {
	if output.IsTerminal(p.stderr) {
		bar := output.NewProgressBar(p.stderr)
		defer bar.End()
		load.Progress = func(calls int64, elapsed time.Duration) {
			at := snakepit.Progress{Done: float64(min(calls, load.Calls)), Total: float64(load.Calls)}
			if load.Calls == 0 {
				at.Done = elapsed.Truncate(100 * time.Millisecond).Seconds()
				at.Total = load.Duration.Seconds()
			}
			at.Message = fmt.Sprintf("%.0f calls/s", float64(calls)/elapsed.Seconds())
			bar.Show(at)
		}
	}
	return load.Run(ctx, call)
}
