package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/crashes"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func (p *program) crashesCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "crashes [WORKER]",
		Short: "Show the workers that crashed or were killed",
		Long: `List the last 100 workers that crashed or were killed, the newest first. If you name a worker, the
command shows its calls, stacks, memory and last lines of output. The reports are in the data
directory, so this works without a running host.`,
		Example: `  snakepit crashes
  snakepit crashes default-1f2e3d4c-2`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(_ context.Context, args []string) error {
		all, err := p.readCrashes(args)
		switch {
		case err != nil:
			return err
		case p.json():
			return output.JSON(p.stdout, all)
		case len(args) > 0:
			return printLines(p.stdout, crashText(all[0]))
		}
		return output.Table(p.stdout, crashRows(all))
	})
}

// readCrashes reads the reports of these workers, or all reports if workers is empty.
func (p *program) readCrashes(workers []string) ([]crashes.Report, error) {
	if p.opts.host != "" {
		return nil, output.Usagef("crashes reads a data directory: name that with --data-dir, not the host with --host")
	}
	logs, err := p.logDir()
	if err != nil {
		return nil, err
	}
	all, err := crashes.Read(filepath.Join(filepath.Dir(logs), crashes.Folder))
	if err != nil || len(workers) == 0 {
		return all, err
	}
	all = slices.DeleteFunc(all, func(r crashes.Report) bool { return !slices.Contains(workers, r.Worker) })
	if len(all) == 0 {
		return nil, withHintOf(errdefs.New(errdefs.WorkerNotFound, "no report of worker %q", workers[0]), "`snakepit crashes` lists them")
	}
	return all, nil
}

func crashRows(all []crashes.Report) [][]string {
	rows := [][]string{{"TIME", "WORKER", "REASON", "EXIT", "MEMORY", "TOOL", "AT"}}
	for _, r := range all {
		var tool, at string
		if len(r.Calls) > 0 {
			tool = r.Calls[0].Tool
		}
		if len(r.Stacks) > 0 {
			diagnosis := errdefs.Diagnosis{Stack: r.Stacks[0].Frames}
			for _, f := range diagnosis.OwnFrames() { // the table shows the last of these frames
				f.File = filepath.Base(f.File)
				at = f.String()
			}
		}
		rows = append(rows, []string{r.At.Local().Format(time.DateTime), r.Worker, r.Reason, r.Exit, output.Bytes(r.Memory), tool, at})
	}
	return rows
}

func crashText(r crashes.Report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s: %s\nworker %s of pool %s, pid %d, last used %s\n", r.At.Local().Format(time.DateTime), r.Reason, oneLine(r.Message), r.Worker, r.Pool, r.PID, output.Bytes(r.Memory))
	for _, c := range r.Calls {
		fmt.Fprintf(&b, "%s: %d bytes of arguments, %s\n", oneLine(errdefs.Where{Tool: c.Tool, Session: c.Session, Call: c.ID}.String()), c.ArgumentBytes, output.Span(c.Seconds))
	}
	for _, s := range r.Stacks {
		b.WriteString("\n" + stackText(s))
	}
	if len(r.Log) > 0 {
		b.WriteString("\nLast lines:\n")
	}
	for _, line := range r.Log {
		b.WriteString("  " + oneLine(line) + "\n")
	}
	return b.String()
}
