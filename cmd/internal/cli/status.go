package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) statusCommand() *cobra.Command {
	var wait time.Duration
	cmd := p.command(&cobra.Command{
		Use:   "status [--wait TIME]",
		Short: "Show the state of the host and its pools",
		Long: `Show the running host: its process, its pools, and how busy they are.

A host is ready once each pool has had a worker. While workers are missing, the state says how many
are ready.

CALLS counts calls that were started on a worker, each once, however often it was retried.
ERRORS counts all failed calls by reason, including calls that never reached a worker.`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		if wait > 0 {
			if err := p.waitReady(ctx, wait); err != nil {
				return err
			}
		}
		return p.withHost(ctx, p.status)
	})
	cmd.Flags().Var(&seconds{&wait}, "wait", "wait up to `TIME` until the host and all its workers are ready, for scripts")
	complete(cmd, "wait", cobra.NoFileCompletions)
	return cmd
}

// withHost runs f on the running host.
func (p *program) withHost(ctx context.Context, f func(ctx context.Context, e backend.Host) error) (err error) {
	if _, err := p.settings(); err != nil {
		return err
	}
	target, err := p.target()
	if err != nil {
		return p.explainJoining(err)
	}
	e, err := p.dialTarget(ctx, target)
	if err != nil {
		return p.explainJoining(unreachable(err, target))
	}
	defer func() {
		closeErr := e.Close()
		if err == nil {
			err = closeErr
		}
	}()
	return unreachable(f(ctx, e), target)
}

func (p *program) status(ctx context.Context, e backend.Host) error {
	st, err := e.Status(ctx)
	if err != nil {
		return err
	}
	addCluster(ctx, e, &st)
	now := time.Now()
	if p.json() {
		st.Uptime = now.Sub(st.StartedAt).Round(time.Millisecond).Seconds()
		st.Refused = output.FilledMap(st.Refused)
		st.Pools = withoutNulls(st.Pools)
		for i := range st.Pools {
			st.Pools[i].Events = nil // only `snakepit pools` shows events
		}
		return output.JSON(p.stdout, st)
	}
	return printStatus(p.stdout, st, now)
}

// addCluster adds the summary of a node's cluster, and the troubles that this summary doesn't explain.
func addCluster(ctx context.Context, e backend.Host, st *backend.Status) {
	c, ok := several(ctx, e)
	if !ok {
		return
	}
	st.Cluster = &backend.ClusterSummary{State: string(c.State), Summary: c.Summary, Leader: c.Leader}
	for _, w := range c.Warnings {
		if w.Kind == "no_workers" || w.Kind == "no_contact" || w.Kind == "id_knobs" {
			st.Warnings = append(st.Warnings, w.Text+"; "+w.Hint)
		}
	}
}

// several gives the cluster of a host that is one of several nodes.
func several(ctx context.Context, e backend.Host) (members.Cluster, bool) {
	h, ok := e.(backend.ClusterReader)
	if !ok {
		return members.Cluster{}, false
	}
	c, err := h.Cluster(ctx)
	return c, err == nil && len(c.Nodes) > 1
}

func (p *program) json() bool { return p.opts.output == outputJSON }

func printStatus(w io.Writer, st backend.Status, now time.Time) error {
	rows := [][]string{
		{"node", st.Node},
		{"state", stateText(st)},
		{"pid", strconv.Itoa(st.PID)},
		{"version", st.Version},
		{"started", startedText(st.StartedAt, now)},
		{"data", st.DataDir},
		{"sessions", strconv.Itoa(st.SessionCount)},
	}
	if st.Cluster != nil {
		rows = append(rows, []string{"cluster", st.Cluster.Summary})
	}
	rows = append(rows, st.Deployed.Rows()...)
	for _, pool := range st.Pools {
		if pool.Sandbox != "" {
			rows = append(rows, []string{"sandbox", "pool " + pool.Name + ": " + pool.Sandbox})
		}
	}
	for _, warning := range st.Warnings {
		rows = append(rows, []string{"warning", output.Clean(warning)})
	}
	if len(st.Refused) > 0 {
		rows = append(rows, []string{"refused", errorCounts(st.Refused)})
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	if len(st.Pools) == 0 {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	rows = [][]string{{"POOL", "ADAPTER", "READY", "BUSY", "QUEUED", "CALLS", "ERRORS", "REPLACED"}}
	for _, pool := range st.Pools {
		rows = append(rows, []string{
			pool.Name, pool.Adapter,
			pool.ReadyText(), fmt.Sprintf("%d/%d", pool.Busy, pool.Slots),
			strconv.Itoa(pool.Queued), strconv.FormatUint(pool.Calls, 10), errorCounts(pool.Errors),
			strconv.FormatUint(pool.Replaced, 10),
		})
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	return printStartErrors(w, st.Pools)
}

// stateText is the host's state, and how many workers are ready as long as some aren't. The state's
// word comes first, since scripts read it.
func stateText(st backend.Status) string {
	ready, size := 0, 0
	for _, pool := range st.Pools {
		ready += min(pool.Ready, pool.Size)
		size += pool.Size
	}
	wantsWorkers := st.State == string(host.StateStarting) || st.State == string(host.StateReady)
	if ready == size || !wantsWorkers {
		return st.State
	}
	return fmt.Sprintf("%s (%d of %s ready)", st.State, ready, output.Count(size, "worker", "s"))
}

func printStartErrors(w io.Writer, pools []backend.PoolStatus) error {
	for _, pool := range pools {
		if pool.LastStartError == "" {
			continue
		}
		if _, err := fmt.Fprintf(w, "\npool %s: its newest worker couldn't start: %s\n", output.Cell(pool.Name), output.Clean(pool.LastStartError)); err != nil {
			return err
		}
	}
	return nil
}

func startedText(t, now time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.DateTime) + ", " + output.Ago(t, now)
}

// errorCounts returns a text like "3 python_exception, 1 deadline", with the most frequent reason
// first.
func errorCounts(counts map[string]uint64) string {
	reasons := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		if counts[a] != counts[b] {
			return cmp.Compare(counts[b], counts[a])
		}
		return strings.Compare(a, b)
	})
	var parts []string
	for _, r := range reasons {
		parts = append(parts, fmt.Sprintf("%d %s", counts[r], r))
	}
	if len(parts) == 0 {
		return "0"
	}
	return strings.Join(parts, ", ")
}
