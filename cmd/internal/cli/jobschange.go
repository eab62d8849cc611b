package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/output"
)

// changedJobs is what `jobs cancel`, `jobs retry` or `jobs delete` has done with a filter.
type changedJobs struct {
	Caller string `json:"caller,omitempty" doc:"the token or JWT subject of --caller"`
	Jobs   int64  `json:"jobs" doc:"how many jobs were changed"`
}

// jobsSwitch is the state of the jobs after `jobs pause` or `jobs resume`.
type jobsSwitch struct {
	State   string `json:"state" doc:"paused or resumed"`
	Queued  int64  `json:"queued" doc:"jobs that wait, also for a later time"`
	Running int64  `json:"running" doc:"jobs that run"`
}

func (p *program) jobsCancelCommand() *cobra.Command {
	var request jobwire.Request
	cmd := p.jobsChangeCommand(&request, jobwire.Cancel, jobwire.CancelAll, &cobra.Command{
		Use:   "cancel ID... | FILTER",
		Short: "Cancel jobs",
		Long: `Cancel jobs with all their repetitions: those with some ids, or all unfinished ones that fit a filter. The
command doesn't wait for a running tool to stop. A job that has ended stays as it is.`,
		Example: `  snakepit jobs cancel summary-7 --with-needs
  snakepit jobs cancel --caller shop`,
	})
	cmd.Flags().BoolVar(&request.WithNeeds, "with-needs", false, "with ids: also cancel the jobs that they need")
	return cmd
}

func (p *program) jobsRetryCommand() *cobra.Command {
	return p.jobsChangeCommand(&jobwire.Request{}, jobwire.Retry, jobwire.RetryAll, &cobra.Command{
		Use:   "retry ID... | FILTER",
		Short: "Run failed or cancelled jobs again",
		Long: `Make failed or cancelled jobs due now. A filter means the failed ones, unless it has --state cancelled. This
also runs a job again that may have run, as after outcome_unknown.

If a tool's types have changed, a job isn't retried if the present code would ignore or refuse one of its
fields. With a filter, the command retries the other jobs, and then fails with both counts.`,
		Example: `  snakepit jobs retry --tool index --since 12h`,
	})
}

func (p *program) jobsRunCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run ID...",
		Short: "Run schedules now",
		Long: `Make the next run of a schedule due now. That is a schedule that a tool declares, whose id is
schedule:POOL:TOOL, or any other repeating job. Its later runs keep their times. The command doesn't wait for
the run, and fails if the schedule is running.`,
		Example: `  snakepit jobs run schedule:default:reindex`,
		Args:    cobra.MinimumNArgs(1), ValidArgsFunction: cobra.NoFileCompletions,
	}
	return p.command(cmd, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			return p.changeJobs(ctx, e, jobwire.Request{Op: jobwire.RunNow}, ids)
		})
	})
}

func (p *program) jobsDeleteCommand() *cobra.Command {
	return p.jobsChangeCommand(&jobwire.Request{}, jobwire.Delete, jobwire.DeleteAll, &cobra.Command{
		Use:   "delete ID... | FILTER",
		Short: "Delete jobs that have ended",
		Long: `Delete jobs with their arguments, results and attempts: those with some ids, or all ended ones that fit a
filter. A deleted job's id is free, so a repeated submission runs again.

A job stays while another job needs its outcome, and may still run or be retried. With a filter, the command
deletes the other jobs, and then fails with both counts.`,
		Example: `  snakepit jobs delete summary-7
  snakepit jobs delete --tool index --state failed`,
	})
}

// jobsChangeCommand completes a command that does one thing with each of some ids, or another with a filter.
func (p *program) jobsChangeCommand(request *jobwire.Request, byID, byFilter jobwire.Op, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = idsOrFilter(request), cobra.NoFileCompletions
	addJobFilter(cmd, request)
	return p.command(cmd, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			if len(ids) > 0 {
				request.Op = byID
				return p.changeJobs(ctx, e, *request, ids)
			}
			request.Op = byFilter
			return p.changeAllJobs(ctx, e, *request)
		})
	})
}

func (p *program) changeAllJobs(ctx context.Context, e backend.Host, request jobwire.Request) error {
	count, err := askJobs[jobwire.Count](ctx, e, request, 0)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, changedJobs{Caller: request.Caller, Jobs: count.Jobs})
	}
	what := map[jobwire.Op]string{jobwire.CancelAll: "cancelled", jobwire.RetryAll: "retried", jobwire.DeleteAll: "deleted"}[request.Op]
	if request.Caller != "" {
		what += " caller=" + output.Cell(request.Caller)
	}
	_, err = fmt.Fprintf(p.stdout, "%s jobs=%d\n", what, count.Jobs)
	return err
}

// changeJobs stops at the first error, and prints the jobs before it.
func (p *program) changeJobs(ctx context.Context, e backend.Host, request jobwire.Request, ids []string) (failure error) {
	changed := []jobwire.View{}
	for _, request.ID = range ids {
		job, err := askJobs[jobwire.Job](ctx, e, request, 0)
		if err != nil {
			failure = err
			break
		}
		changed = append(changed, job.View())
	}
	return cmp.Or(failure, p.printChangedJobs(request.Op, changed))
}

func (p *program) printChangedJobs(op jobwire.Op, jobs []jobwire.View) error {
	if p.json() {
		return output.JSON(p.stdout, jobs)
	}
	for _, j := range jobs {
		state := jobStateText(j)
		if op == jobwire.Delete {
			state = "deleted"
		}
		if _, err := fmt.Fprintf(p.stdout, "%s job=%s\n", state, output.Cell(j.ID)); err != nil {
			return err
		}
	}
	return nil
}

func (p *program) jobsPauseCommand() *cobra.Command {
	return p.jobsSwitchCommand(jobwire.Pause, "paused", &cobra.Command{
		Use:   "pause",
		Short: "Let no further job start",
		Long:  `Let no further job start until snakepit jobs resume. Running jobs go on, and new jobs are still stored.`,
	})
}

func (p *program) jobsResumeCommand() *cobra.Command {
	return p.jobsSwitchCommand(jobwire.Resume, "resumed", &cobra.Command{
		Use:   "resume",
		Short: "Let jobs start again",
		Long: `Let jobs start again, after snakepit jobs pause or after a restore. After a restore, first cancel the jobs
that have run since the backup and mustn't run twice.`,
	})
}

// jobsSwitchCommand completes the command that pauses or resumes jobs. state is the word for its effect.
func (p *program) jobsSwitchCommand(op jobwire.Op, state string, cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cobra.NoArgs, cobra.NoFileCompletions
	return p.command(cmd, func(ctx context.Context, _ []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			s, err := askJobs[jobwire.Summary](ctx, e, jobwire.Request{Op: op}, 0)
			if err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, jobsSwitch{State: state, Queued: s.Queued, Running: s.Running})
			}
			_, err = fmt.Fprintf(p.stdout, "%s queued=%d running=%d\n", state, s.Queued, s.Running)
			return err
		})
	})
}
