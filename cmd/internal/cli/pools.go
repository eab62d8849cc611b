package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/output"
)

func (p *program) poolsCommand() *cobra.Command {
	var events bool
	cmd := p.command(&cobra.Command{
		Use:   "pools [NAME] [--events]",
		Short: "List the pools with their counts and times",
		Long: `List the pools of the running host, or one of them: workers, slots, calls, and how long calls waited
and ran. The counts and times cover everything since the host's start. For the last second alone,
use snakepit top.

  READY     workers that can take calls / workers that the pool should have (smallest and largest size)
  QUEUE     how long calls waited: P50 for half of them, P99 for 99 %
  RUN       how long they ran

Below the table, the command lists the values from snakepit pools set that are in effect on this
host.`,
		Example:           "  snakepit pools\n  snakepit pools default --events\n  snakepit pools set default pool_size=8",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: p.completePoolName,
	}, func(ctx context.Context, args []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.pools(ctx, e, args, events) })
	})
	cmd.AddCommand(p.poolsSetCommand(), p.poolsUnsetCommand(), p.findsOnlyHost(p.poolsOverridesCommand()))
	cmd.Flags().BoolVar(&events, "events", false, "also list the latest 64 events of each pool")
	return cmd
}

func (p *program) pools(ctx context.Context, e backend.Host, names []string, events bool) error {
	st, err := e.Status(ctx)
	if err != nil {
		return err
	}
	list := st.Pools
	if len(names) > 0 {
		if err := checkPool(ctx, e, names[0]); err != nil {
			return err
		}
		list = slices.DeleteFunc(slices.Clone(list), func(pool backend.PoolStatus) bool { return pool.Name != names[0] })
	}
	if p.json() {
		return output.JSON(p.stdout, withoutNulls(list))
	}
	if err := printPools(p.stdout, list, time.Now()); err != nil {
		return err
	}
	if !events {
		return nil
	}
	return printEvents(p.stdout, list)
}

// withoutNulls makes lists and maps empty instead of null.
func withoutNulls(list []backend.PoolStatus) []backend.PoolStatus {
	list = output.Filled(slices.Clone(list))
	for i := range list {
		list[i].Errors = output.FilledMap(list[i].Errors)
		list[i].Recycled = output.FilledMap(list[i].Recycled)
		list[i].Overrides = output.FilledMap(list[i].Overrides)
	}
	return list
}

func printPools(w io.Writer, list []backend.PoolStatus, now time.Time) error {
	rows := [][]string{{"POOL", "ADAPTER", "READY", "BUSY", "QUEUED", "CALLS", "ERRORS", "QUEUE P50", "P99", "RUN P50", "P99", "BREAKER"}}
	for _, pool := range list {
		rows = append(rows, []string{
			pool.Name, pool.Adapter, pool.ReadyText(), fmt.Sprintf("%d/%d", pool.Busy, pool.Slots),
			strconv.Itoa(pool.Queued), strconv.FormatUint(pool.Calls, 10), errorCounts(pool.Errors),
			output.SpanOf(pool.QueueTime.Count, pool.QueueTime.P50), output.SpanOf(pool.QueueTime.Count, pool.QueueTime.P99),
			output.SpanOf(pool.RunTime.Count, pool.RunTime.P50), output.SpanOf(pool.RunTime.Count, pool.RunTime.P99),
			pool.Breaker.Text(now),
		})
	}
	if err := output.Table(w, rows); err != nil {
		return err
	}
	if err := printStartErrors(w, list); err != nil {
		return err
	}
	return printOverridden(w, list)
}

// printEvents lists what happened, in order of time.
func printEvents(w io.Writer, list []backend.PoolStatus) error {
	type row struct {
		at    time.Time
		cells []string
	}
	var rows []row
	for _, pool := range list {
		for _, e := range pool.Events {
			rows = append(rows, row{e.At, []string{e.At.Local().Format("2006-01-02 15:04:05.000"), pool.Name, e.Kind, e.Worker, e.Reason, e.Detail}})
		}
	}
	slices.SortStableFunc(rows, func(a, b row) int { return a.at.Compare(b.at) })
	cells := [][]string{{"AT", "POOL", "EVENT", "WORKER", "REASON", "DETAIL"}}
	for _, r := range rows {
		cells = append(cells, r.cells)
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return output.Table(w, cells)
}
