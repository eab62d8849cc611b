package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/snakepit-go/snakepit/internal/calllog"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/output"
	snakepitv1 "github.com/snakepit-go/snakepit/proto/snakepit/v1"
)

// defaultCalls is how many records `calls` lists without --limit.
const defaultCalls = 50

type callFinder interface {
	FindCalls(ctx context.Context, query *snakepitv1.FindCallsRequest) (*snakepitv1.FindCallsResponse, error)
}

type callsFlags struct {
	query        calllog.Query
	failed, slow bool
	since, until int64
	slowerThan   time.Duration
}

func (p *program) callsCommand() *cobra.Command {
	var f callsFlags
	cmd := p.command(&cobra.Command{
		Use:   "calls [ID]",
		Short: "Find failed and slow calls on all nodes",
		Long: `List the calls that have failed or were slow, on all nodes, newest first. Each node keeps these records
on its disk for up to 30 days, without the calls' arguments. Of the calls that have succeeded, a node
keeps the ten slowest of each tool and hour.

With an ID, the command shows whole records with their tracebacks. The ID is that of a call or a job,
or the one that a caller has got in "internal error ID".`,
		Example: `  snakepit calls --failed --since 12h --tool score
  snakepit calls 5f2c09d1a7b3
  snakepit calls --slow --session ann`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, args []string) error {
		if err := f.finish(args); err != nil {
			return err
		}
		return withHostAs(ctx, p, "this host has no records of calls", func(ctx context.Context, h callFinder) error {
			found, err := h.FindCalls(ctx, &f.query)
			if err != nil {
				return err
			}
			return p.printCalls(foundCallsOf(found), len(args) > 0)
		})
	})
	f.add(cmd)
	complete(cmd, "pool", p.completePool)
	return cmd
}

func (f *callsFlags) add(cmd *cobra.Command) {
	flags, q := cmd.Flags(), &f.query
	flags.BoolVar(&f.failed, "failed", false, "only the calls that have failed")
	flags.BoolVar(&f.slow, "slow", false, "only the calls that have succeeded, slowest first")
	flags.StringVar(&q.Pool, "pool", "", "only the calls of pool `P`")
	flags.StringVar(&q.Tool, "tool", "", "only the calls of the tool `NAME`")
	flags.StringVar(&q.Caller, "caller", "", "only the calls of the identity or queue name `NAME`")
	flags.StringVar(&q.Session, "session", "", "only the calls of session `S`")
	flags.StringVar(&q.Worker, "worker", "", "only the calls on the worker `ID`")
	flags.StringVar(&q.Reason, "reason", "", "only the calls that have failed with `REASON`")
	flags.StringVar(&q.Search, "search", "", "only the records that have all of these `WORDS`")
	flags.Var(&moment{&f.since}, "since", "only the calls that ended from `TIME` on: 2030-05-01T03:00Z, or 12h for so long ago")
	flags.Var(&moment{&f.until}, "until", "as --since, before `TIME`")
	flags.Var(&seconds{&f.slowerThan}, "slower-than", "only the calls that took at least `DURATION`")
	flags.Uint32Var(&q.Limit, "limit", defaultCalls, "list at most `N` calls, up to 200")
	for _, name := range []string{"tool", "caller", "session", "worker", "reason", "search", "since", "until", "slower-than", "limit"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

// finish fills in the fields of the query that no flag sets directly.
func (f *callsFlags) finish(args []string) error {
	q := &f.query
	switch {
	case q.GetLimit() == 0 || q.GetLimit() > calllog.MaxFound:
		return output.Usagef("--limit must be 1 to %d; --until reaches older calls", calllog.MaxFound)
	case f.failed && f.slow:
		return output.Usagef("give --failed or --slow; without either, the list has both kinds")
	case f.failed:
		q.Kind = calllog.Failed
	case f.slow:
		q.Kind = calllog.Slow
	}
	if len(args) > 0 {
		q.Id = args[0]
	}
	if f.since != 0 {
		q.Since = timestamppb.New(jobwire.Time(f.since))
	}
	if f.until != 0 {
		q.Until = timestamppb.New(jobwire.Time(f.until))
	}
	q.SlowerThanUs = uint64(max(f.slowerThan, 0) / time.Microsecond)
	return nil
}

// printCalls writes what the list lacks to stderr, so that a pipe doesn't hide it.
func (p *program) printCalls(found foundCalls, isWhole bool) error {
	if p.json() {
		return output.JSON(p.stdout, found)
	}
	for _, note := range found.notes() {
		if _, err := fmt.Fprintln(p.stderr, output.Clean(note)); err != nil {
			return err
		}
	}
	if !isWhole {
		return output.Table(p.stdout, found.rows())
	}
	return printLines(p.stdout, found.text())
}
