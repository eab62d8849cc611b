package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/cmd/host/backend"
	"github.com/snakepit-go/snakepit/cmd/host/output"
	"github.com/snakepit-go/snakepit/internal/jobwire"
)

// cancelledJobs is what `jobs cancel --caller` has done.
type cancelledJobs struct {
	Caller string `json:"caller" doc:"the token or JWT subject"`
	Jobs   int64  `json:"jobs" doc:"how many of its jobs were cancelled"`
}

// jobsSwitch is the state of the jobs after `jobs pause` or `jobs resume`.
type jobsSwitch struct {
	State   string `json:"state" doc:"paused or resumed"`
	Queued  int64  `json:"queued" doc:"jobs that wait, also for a later time"`
	Running int64  `json:"running" doc:"jobs that run"`
}

func (p *program) jobsCancelCommand() *cobra.Command {
	var caller string
	cmd := p.command(&cobra.Command{
		Use:   "cancel ID... | --caller NAME",
		Short: "Cancel jobs",
		Long: `Cancel jobs with all their repetitions. The command doesn't wait for a running tool to stop. A job that has
ended stays as it is. With --caller, an operator cancels all unfinished jobs of a token or a JWT's subject.`,
		Args: func(_ *cobra.Command, ids []string) error {
			if (caller == "") == (len(ids) == 0) {
				return errors.New("give either the ids of jobs, or --caller NAME")
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			if caller != "" {
				return p.cancelJobsOf(ctx, e, caller)
			}
			return p.changeJobs(ctx, e, jobwire.Cancel, ids)
		})
	})
	cmd.Flags().StringVar(&caller, "caller", "", "cancel the jobs of the token or JWT subject `NAME`")
	complete(cmd, "caller", cobra.NoFileCompletions)
	return cmd
}

func (p *program) cancelJobsOf(ctx context.Context, e backend.Host, caller string) error {
	count, err := askJobs[jobwire.Count](ctx, e, jobwire.Request{Op: jobwire.CancelAll, Caller: caller}, 0)
	if err != nil {
		return err
	}
	if p.json() {
		return output.JSON(p.stdout, cancelledJobs{Caller: caller, Jobs: count.Jobs})
	}
	_, err = fmt.Fprintf(p.stdout, "cancelled caller=%s jobs=%d\n", output.Cell(caller), count.Jobs)
	return err
}

func (p *program) jobsRetryCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:               "retry ID...",
		Short:             "Run failed or cancelled jobs again",
		Long:              `Make failed or cancelled jobs due now. This also runs a job again that may have run, as after outcome_unknown.`,
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, ids []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.changeJobs(ctx, e, jobwire.Retry, ids) })
	})
}

// changeJobs stops at the first error, and prints the jobs before it.
func (p *program) changeJobs(ctx context.Context, e backend.Host, op jobwire.Op, ids []string) (failure error) {
	changed := []jobwire.View{}
	for _, id := range ids {
		job, err := askJobs[jobwire.Job](ctx, e, jobwire.Request{Op: op, ID: id}, 0)
		if err != nil {
			failure = err
			break
		}
		changed = append(changed, job.View())
	}
	return cmp.Or(failure, p.printChangedJobs(changed))
}

func (p *program) printChangedJobs(jobs []jobwire.View) error {
	if p.json() {
		return output.JSON(p.stdout, jobs)
	}
	for _, j := range jobs {
		if _, err := fmt.Fprintf(p.stdout, "%s job=%s\n", jobStateText(j), output.Cell(j.ID)); err != nil {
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
