package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/stacks"
)

// profileResult is what profile has written.
type profileResult struct {
	File    string  `json:"file" doc:"path of the flame graph"`
	Seconds float64 `json:"seconds" doc:"for how long the worker was sampled"`
	Busy    float64 `json:"busy_seconds" doc:"seconds that were spent in the adapter's code, summed over all threads"`
}

func (p *program) profileCommand() *cobra.Command {
	var length time.Duration
	var file string
	cmd := p.command(&cobra.Command{
		Use:   "profile WORKER [--seconds N] [--out FILE]",
		Short: "Draw a flame graph of a worker in service",
		Long: `Sample a worker's Python stacks 100 times a second, and write a flame graph that you can open in a
browser. The widths in the graph are wall time, so time in which a tool sleeps or waits for a lock
shows too. An async tool shows only while it computes. The worker keeps serving. Ctrl-C stops early,
and writes the samples so far.`,
		Example:           `  snakepit profile default-1f2e3d4c-2 --seconds 10`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeWorker,
	}, func(ctx context.Context, args []string) error {
		return withHostAs(ctx, p, noStacks, func(ctx context.Context, h backend.Inspector) error {
			return p.profile(ctx, h, args[0], cmp.Or(length, 10*time.Second), cmp.Or(file, filepath.Base(args[0])+".svg"))
		})
	})
	cmd.Flags().Var(&seconds{&length}, "seconds", "sample for `N` seconds (default 10)")
	cmd.Flags().Var(&pathFlag{&file, p.file}, "out", "write to `FILE` (default WORKER.svg)")
	complete(cmd, "seconds", cobra.NoFileCompletions)
	return cmd
}

func (p *program) profile(ctx context.Context, h backend.Inspector, worker string, length time.Duration, file string) error {
	var graph flameGraph
	sampled, err := p.sample(ctx, h, worker, length, &graph)
	if sampled == 0 {
		return err
	}
	summary := fmt.Sprintf("%s in the adapter's code, during %s", graph.Total().Round(time.Millisecond), sampled)
	if err := os.WriteFile(file, graph.SVG(worker+": "+summary), 0o600); err != nil {
		return err
	}
	var printErr error
	if p.json() {
		printErr = output.JSON(p.stdout, profileResult{file, sampled.Seconds(), graph.Total().Seconds()})
	} else {
		printErr = printLines(p.stdout, "wrote "+file+": "+summary+"\n")
	}
	return cmp.Or(printErr, output.UnlessDone(ctx, err))
}

// sample asks for a second at a time, so that the worker stops sampling soon after this command ends.
func (p *program) sample(ctx context.Context, h backend.Inspector, worker string, length time.Duration, graph *flameGraph) (done time.Duration, err error) {
	bar := p.progressView()
	defer bar.End()
	for done < length {
		bar.Show(snakepit.Progress{Done: done.Seconds(), Total: length.Seconds(), Message: "sampling"})
		step := min(time.Second, length-done)
		samples, err := h.ReadStacks(ctx, worker, step)
		if err != nil {
			return done, err
		}
		for _, s := range samples {
			if !stacks.IsIdle(s) {
				graph.Add(stacks.Trim(s.Frames), s.Time)
			}
		}
		done += step
	}
	return done, nil
}
