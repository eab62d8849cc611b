package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) workersCommand() *cobra.Command {
	var pool string
	cmd := p.command(&cobra.Command{
		Use:   "workers [--pool P]",
		Short: "List the workers",
		Long: `List the workers of the running host.

  STATE     starting, spare, ready, draining (takes no new calls), stopping or dead
  CALLS     calls started on the worker; a call that was tried on two workers counts at both
  ERRORS    calls that ended with an error; LAST is the latest reason
  GPU       the worker's GPUs, and its memory on each; only if some worker has one

Below the table are the keys of each worker's keyed resources, the latest used first. The host
infers them from the calls that it has sent, and shows them only to the role operate.`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.workers(ctx, e, pool) })
	})
	cmd.Flags().StringVar(&pool, "pool", "", "only the workers of pool `P`")
	complete(cmd, "pool", p.completePool)
	return cmd
}

func (p *program) workers(ctx context.Context, e backend.Host, pool string) error {
	list, err := e.Workers(ctx)
	if err != nil {
		return err
	}
	if pool != "" {
		if err := checkPool(ctx, e, pool); err != nil {
			return err
		}
		list = slices.DeleteFunc(slices.Clone(list), func(w backend.WorkerStatus) bool { return w.Pool != pool })
	}
	now := time.Now()
	if p.json() {
		list = output.Filled(slices.Clone(list))
		for i := range list {
			list[i].Age = now.Sub(list[i].StartedAt).Round(time.Millisecond).Seconds()
			list[i].Devices = output.Filled(list[i].Devices)
		}
		return output.JSON(p.stdout, list)
	}
	return printWorkers(p.stdout, list, now)
}

// pidText is empty while a worker has no process yet.
func pidText(pid int) string {
	if pid == 0 {
		return ""
	}
	return strconv.Itoa(pid)
}

// runtimeText returns a worker's runtime. For Python it adds the name of the environment.
func runtimeText(w backend.WorkerStatus) string {
	if prefix, _, ok := strings.Cut(w.Executable, "/bin/python"); ok {
		return w.Runtime + " in " + path.Base(prefix)
	}
	return w.Runtime
}

func printWorkers(w io.Writer, list []backend.WorkerStatus, now time.Time) error {
	rows := [][]string{{"ID", "POOL", "NODE", "PID", "STATE", "BUSY", "CALLS", "ERRORS", "LAST", "SESSIONS", "MEMORY", "AGE", "RUNTIME"}}
	for _, x := range list {
		rows = append(rows, []string{
			x.ID, x.Pool, x.Node, pidText(x.PID), x.State,
			strconv.Itoa(x.Busy) + "/" + strconv.Itoa(x.Slots), strconv.FormatUint(x.Calls, 10),
			strconv.FormatUint(x.Errors, 10), x.LastError, strconv.Itoa(x.SessionCount), output.Bytes(x.RSSBytes), output.Age(x.StartedAt, now), runtimeText(x),
		})
	}
	if slices.ContainsFunc(list, func(x backend.WorkerStatus) bool { return x.Sandbox != "" }) {
		rows[0] = append(rows[0], "SANDBOX")
		for i, x := range list {
			rows[i+1] = append(rows[i+1], x.Sandbox)
		}
	}
	if slices.ContainsFunc(list, func(x backend.WorkerStatus) bool { return gpuText(x) != "" }) {
		rows[0] = append(rows[0], "GPU")
		for i, x := range list {
			rows[i+1] = append(rows[i+1], gpuText(x))
		}
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	if err := printKeys(w, list); err != nil {
		return err
	}
	return printFallbacks(w, list)
}

// gpuText names the GPUs that a worker is assigned or uses, each with the worker's memory there.
func gpuText(w backend.WorkerStatus) string {
	const shown = len("cuda:GPU-5f2e09d1") // The rest of a UUID tells a person nothing.
	devices := slices.Concat(w.Devices, slices.Collect(maps.Keys(w.DeviceBytes)))
	slices.Sort(devices)
	var texts []string
	for _, device := range slices.Compact(devices) {
		text := device[:min(len(device), shown)]
		if size, isKnown := w.DeviceBytes[device]; isKnown {
			text += " " + output.Bytes(size)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// printKeys prints a line for each worker that has keyed resources.
func printKeys(w io.Writer, list []backend.WorkerStatus) error {
	gap := "\n"
	for _, x := range list {
		if len(x.Keys) == 0 {
			continue
		}
		line := fmt.Sprintf("keys of %s: %s", x.ID, strings.Join(x.Keys, " "))
		if _, err := fmt.Fprintf(w, "%s%s\n", gap, output.Clean(line)); err != nil {
			return err
		}
		gap = ""
	}
	return nil
}

// printFallbacks names the workers that were to be forked and aren't, by reason.
func printFallbacks(w io.Writer, list []backend.WorkerStatus) error {
	ids := map[string][]string{}
	for _, x := range list {
		if x.NotForked != "" {
			ids[x.NotForked] = append(ids[x.NotForked], x.ID)
		}
	}
	for _, reason := range slices.Sorted(maps.Keys(ids)) {
		line := fmt.Sprintf("not forked (%s): %s", strings.Join(ids[reason], ", "), reason)
		if _, err := fmt.Fprintf(w, "\n%s\n", output.Clean(line)); err != nil {
			return err
		}
	}
	return nil
}
