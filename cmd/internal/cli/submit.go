package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/output"
)

// planFlags are the flags of submit that call lacks.
type planFlags struct {
	snakepit.Plan

	idempotent, anyEnd bool
	needs              []string
}

func (p *program) submitCommand() *cobra.Command {
	var f callFlags
	var plan planFlags
	var cmd *cobra.Command
	cmd = p.command(&cobra.Command{
		Use:   "submit TOOL [NAME=VALUE…]",
		Short: "Store a job, for now or later",
		Long: `Store a job on the running host, and print its id once it's on disk. The job outlives a crash of the host,
and never starts early. It runs at most once unless it's idempotent. Write the tool's arguments as for
snakepit call. Their names are checked at once, and their values when the job runs. snakepit result ID waits
for the job's result.`,
		Example: `  snakepit submit report month=5 --after 1h --id r-7
  snakepit submit report month=5 --cron '0 3 * * *' --zone Europe/Berlin --id nightly --replace`,
		Args:              toolFirst,
		ValidArgsFunction: p.completeCall,
	}, func(ctx context.Context, args []string) error {
		tool, words, err := f.readSource(args)
		if err != nil || f.adapter != "" || f.config != "" {
			return output.Usagef("a job needs a running host: start one with `snakepit serve %s`, and then run `snakepit submit TOOL`", output.Clip(args[0]))
		}
		for _, name := range []string{"id", "cron", "zone"} { // as from a variable that isn't set
			if flag := cmd.Flag(name); flag.Changed && flag.Value.String() == "" {
				return output.Usagef("--%s is empty: give it a value, or leave it out", name)
			}
		}
		f.own, f.given = flagsOf(cmd), flagsGiven(cmd)
		return p.call(ctx, f, tool, words, func(ctx context.Context, e backend.Host, f callFlags, tool string, words []string) error {
			return p.submit(ctx, e, f, plan, tool, words)
		})
	})
	p.addSubmitFlags(cmd, &f, &plan)
	return cmd
}

func (p *program) addSubmitFlags(cmd *cobra.Command, f *callFlags, plan *planFlags) {
	flags := cmd.Flags()
	flags.StringVar(&f.id, "id", "", "the job's `ID`: a repeat finds the same job (default: the host makes one)")
	flags.BoolVar(&plan.Replace, "replace", false, "take the place of an earlier job with that id")
	flags.Var(&instant{&plan.At}, "at", "run at `TIME`, with its offset: 2030-05-01T03:00Z, 2030-05-01T05:00+02:00")
	flags.Var(&seconds{&plan.After}, "after", "run after `TIME` as 30s, 2h, or seconds")
	flags.Var(&seconds{&plan.Every}, "every", "repeat at the interval `TIME`")
	flags.StringVar(&plan.Cron, "cron", "", "repeat by the cron line `LINE`")
	flags.StringVar(&plan.Zone, "zone", "", "the time `ZONE` of --cron (default UTC)")
	flags.BoolVar(&plan.idempotent, "idempotent", false, "the tool may run again after a failure")
	flags.IntVar(&plan.Attempts, "attempts", 0, "try an idempotent job `N` times (default 5)")
	flags.Var(&seconds{&plan.Timeout}, "timeout", "each attempt may take `TIME` (default: the knob stream_timeout)")
	flags.StringArrayVar(&plan.needs, "needs", nil, "run when the job `ID` is done; repeat it for each job")
	flags.BoolVar(&plan.anyEnd, "any-end", false, "run when those jobs have ended in any way")
	flags.StringVar(&f.json, "json", "", "arguments as a JSON object: `J`, @file, or - for stdin")
	flags.StringVar(&f.pool, "pool", "", "run the job in pool `P` (default: the pool that has the tool)")
	flags.StringVar(&f.session, "session", "", "run the job in session `S`, which is opened if needed")
	flags.Var(&f.priority, "priority", "the job's priority `CLASS` in the pool's queue: low, normal (default) or high")
	complete(cmd, "pool", p.completePool)
	complete(cmd, "priority", cobra.FixedCompletions(priorities(), cobra.ShellCompDirectiveNoFileComp))
	for _, name := range []string{"id", "at", "after", "every", "cron", "zone", "attempts", "timeout", "needs", "json", "session"} {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

func (p *program) submit(ctx context.Context, e backend.Host, f callFlags, plan planFlags, tool string, words []string) error {
	inv, hidden, err := p.invocation(ctx, e, f, tool, words)
	if err != nil {
		return err
	}
	args, err := snakepit.EncodeArgs(inv.Args)
	if err != nil {
		return err
	}
	if err := jobwire.CheckArguments(args); err != nil {
		return err
	}
	request := jobwire.Request{Op: jobwire.Submit, ID: inv.ID, Job: &jobwire.Submission{
		Tool: inv.Tool, Args: args, Pool: inv.Pool, Session: inv.Session, Idempotent: plan.idempotent, Priority: inv.Priority,
		At: jobwire.Micros(plan.At), After: plan.After.Microseconds(), Every: plan.Every.Microseconds(), Cron: plan.Cron, Zone: plan.Zone,
		Attempts: plan.Attempts, Timeout: plan.Timeout.Microseconds(), Replace: plan.Replace, Needs: plan.needs, AnyEnd: plan.anyEnd,
	}}
	job, err := askJobs[jobwire.Job](ctx, e, request, inv.Timeout)
	if err != nil {
		return err
	}
	p.noteShadowed("submit", hidden)
	if p.json() {
		return output.JSON(p.stdout, job.View())
	}
	if output.IsTerminal(p.stderr) {
		_, _ = fmt.Fprintf(p.stderr, "the job is %s, %s\n", job.State, whenText(job.View(), time.Now())) // a failed write can't be reported
	}
	_, err = fmt.Fprintln(p.stdout, output.Cell(job.ID))
	return err
}

// instant is a flag that takes a time. It needs an offset, since the host may be in another zone.
type instant struct{ value *time.Time }

var _ pflag.Value = (*instant)(nil)

func (i *instant) Type() string { return "time" }

func (i *instant) String() string {
	if i.value.IsZero() {
		return ""
	}
	return i.value.Format(time.RFC3339Nano)
}

func (i *instant) Set(text string) error {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00"} {
		if t, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil {
			*i.value = t
			return nil
		}
	}
	return errors.New("want a time with its offset, like 2030-05-01T03:00Z or 2030-05-01T05:00:00+02:00")
}
