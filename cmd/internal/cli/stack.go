package cli

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/internal/proc"
	"github.com/snakepit-go/snakepit/internal/stacks"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const noStacks = "this host tells no stacks"

func (p *program) stackCommand() *cobra.Command {
	var all, native bool
	cmd := p.command(&cobra.Command{
		Use:   "stack WORKER [--all] [--native]",
		Short: "Show what a worker's threads are doing",
		Long: `Show the Python stacks of a worker's threads and async tools, with the most recent call last. The
worker keeps running. This works even while C code holds the interpreter's lock, and needs neither
root nor ptrace. A thread that runs none of the adapter's code is shown as a single line.

--native runs py-spy, or else gdb, on this machine. Both need the right to trace the process, and
stop it for a moment.`,
		Example:           `  snakepit stack default-1f2e3d4c-2`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: p.completeWorker,
	}, func(ctx context.Context, args []string) error {
		return withHostAs(ctx, p, noStacks, func(ctx context.Context, h backend.Inspector) error {
			if native {
				return p.nativeStack(ctx, h, args[0])
			}
			return p.stack(ctx, h, args[0], all)
		})
	})
	cmd.Flags().BoolVar(&all, "all", false, "show every frame, also of the SDK and of idle threads")
	cmd.Flags().BoolVar(&native, "native", false, "show the frames of C code")
	return cmd
}

func (p *program) stack(ctx context.Context, h backend.Inspector, worker string, all bool) error {
	threads, err := h.ReadStacks(ctx, worker, 0)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, output.Filled(threads))
	}
	var busy, idle strings.Builder
	for _, s := range threads {
		switch {
		case all:
		case stacks.IsIdle(s):
			idle.WriteString(oneLine(s.Thread) + ": no code of the adapter\n")
			continue
		default:
			s.Frames = stacks.Trim(s.Frames)
		}
		busy.WriteString(stackText(s) + "\n")
	}
	return printLines(p.stdout, busy.String()+idle.String())
}

func stackText(s driver.Stack) string {
	lines := []string{oneLine(s.Thread) + ":"}
	if s.Call != "" {
		lines[0] = oneLine(s.Thread+", call "+s.Call) + ":"
	}
	for _, f := range s.Frames {
		lines = append(lines, "  "+f.String())
	}
	return strings.Join(lines, "\n") + "\n"
}

// oneLine keeps a name that a tool or a caller has chosen from adding lines to the output.
func oneLine(name string) string { return strings.ReplaceAll(name, "\n", " ") }

func printLines(w io.Writer, text string) error {
	_, err := io.WriteString(w, output.Clean(text))
	return err
}

func (p *program) nativeStack(ctx context.Context, h backend.Host, worker string) error {
	if p.json() {
		return output.Usagef("--native prints the text of py-spy or gdb, so it can't give JSON")
	}
	pid, err := localWorker(ctx, h, worker)
	if err != nil {
		return err
	}
	for _, words := range [][]string{
		{"py-spy", "dump", "--native", "--pid"},
		{"gdb", "-nx", "-batch", "-iex", "set debuginfod enabled off", "-ex", "thread apply all backtrace", "-p"},
	} {
		path, lookErr := exec.LookPath(words[0])
		if lookErr != nil {
			continue
		}
		text, err := exec.CommandContext(ctx, path, append(words[1:], strconv.Itoa(pid))...).CombinedOutput() //nolint:gosec // one of the two above
		if err != nil {
			return fmt.Errorf("%s: %w: %s", words[0], err, text)
		}
		return printLines(p.stdout, string(text))
	}
	return withHintOf(errdefs.New(errdefs.Unimplemented, "--native needs py-spy or gdb on the PATH"), "pip install py-spy")
}

// localWorker returns a worker's pid. It fails unless that pid is the worker on this machine too,
// since the host may be on another machine, or in a container.
func localWorker(ctx context.Context, h backend.Host, worker string) (pid int, err error) {
	all, err := h.Workers(ctx)
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(all, func(w backend.WorkerStatus) bool { return w.ID == worker })
	if i < 0 {
		return 0, errdefs.New(errdefs.WorkerNotFound, "no worker %q", worker)
	}
	if proc.Getenv(all[i].PID, "SNAKEPIT_WORKER_ID") != worker {
		return 0, withHintOf(errdefs.New(errdefs.Conflict, "process %d on this machine isn't that worker", all[i].PID), "run this where the host runs, as its user or as root")
	}
	return all[i].PID, nil
}
