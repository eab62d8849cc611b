package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/cmd/internal/backend"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/output"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/proto/values"
)

// maxJobsOfPage is the most that a host lists at once.
const maxJobsOfPage = 1000

// jobList is what `jobs` prints.
type jobList struct {
	Jobs   []jobwire.View `json:"jobs" doc:"running jobs, then queued ones by their due times, then ended ones, the latest first"`
	More   bool           `json:"more" doc:"--limit has left jobs out"`
	Paused string         `json:"paused,omitempty" doc:"why no job starts; only for operators"`
}

func (p *program) jobsCommand() *cobra.Command {
	request := jobwire.Request{Op: jobwire.List}
	var limit uint
	cmd := p.command(&cobra.Command{
		Use:   "jobs [FILTER] [--limit N]",
		Short: "List the stored jobs",
		Long: `List the stored jobs of the running host: running ones, then queued ones by their due times, then ended
ones, the latest first. An operator sees the jobs of all callers, a token's as CALLER/ID, and is told if
jobs are paused. NOTE has a job's progress, the job that blocks it, or the error of its latest attempt. Each
run of a repeating job that has ended is a job, whose id begins with that job's and @.`,
		Example: `  snakepit jobs --state failed --since 12h
  snakepit jobs --limit 0 -o json | jq -r '.jobs[].id'`,
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, _ []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error { return p.jobs(ctx, e, request, limit) })
	})
	cmd.AddCommand(p.findsOnlyHost(p.jobsShowCommand()), p.jobsCancelCommand(), p.jobsRetryCommand(), p.jobsRunCommand())
	cmd.AddCommand(p.jobsDeleteCommand(), p.jobsPauseCommand(), p.jobsResumeCommand())
	addJobFilter(cmd, &request)
	cmd.Flags().UintVar(&limit, "limit", 100, "list at most `N` jobs, or with 0 all")
	complete(cmd, "limit", cobra.NoFileCompletions)
	return cmd
}

func (p *program) jobs(ctx context.Context, e backend.Host, request jobwire.Request, limit uint) error {
	list, err := readJobs(ctx, e, request, limit)
	if err != nil {
		return err
	}
	summary, err := askJobs[jobwire.Summary](ctx, e, jobwire.Request{Op: jobwire.Summarize}, 0)
	if err != nil && errdefs.ReasonOf(err) != errdefs.PermissionDenied {
		return err
	}
	list.Paused = summary.Paused
	if p.json() {
		return output.JSON(p.stdout, list)
	}
	if err := printJobs(p.stdout, list.Jobs, time.Now()); err != nil {
		return err
	}
	if list.More {
		_, _ = fmt.Fprintf(p.stderr, "note: these are the first %d; --limit 0 lists all\n", len(list.Jobs)) // a failed write can't be reported
	}
	if list.Paused != "" {
		_, _ = fmt.Fprintf(p.stderr, "warning: no job starts until `snakepit jobs resume`: %s\n", output.Cell(list.Paused)) // as above
	}
	return nil
}

// readJobs reads pages until it has limit jobs; zero: all.
func readJobs(ctx context.Context, e backend.Host, request jobwire.Request, limit uint) (jobList, error) {
	list := jobList{Jobs: []jobwire.View{}, More: true}
	places := map[string]int{}
	for list.More && (limit == 0 || uint(len(list.Jobs)) < limit) {
		request.Limit = maxJobsOfPage
		if limit > 0 {
			request.Limit = int(min(limit-uint(len(list.Jobs)), maxJobsOfPage))
		}
		page, err := askJobs[jobwire.Page](ctx, e, request, 0)
		if err != nil {
			return list, err
		}
		for _, job := range page.Jobs {
			if i, isListed := places[job.ID]; isListed { // Its state has changed between two pages.
				list.Jobs[i] = job.View()
				continue
			}
			places[job.ID] = len(list.Jobs)
			list.Jobs = append(list.Jobs, job.View())
		}
		request.After, list.More = page.Next, page.Next != ""
	}
	return list, nil
}

func (p *program) jobsShowCommand() *cobra.Command {
	return p.command(&cobra.Command{
		Use:   "show ID",
		Short: "Show a job",
		Long: `Show a job's record: its state, plan, arguments and result, the jobs that it needs, and each attempt with its
times, worker, error and traceback. The text has the beginning of long values, and -o json all of them.`,
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: cobra.NoFileCompletions,
	}, func(ctx context.Context, args []string) error {
		return p.withHost(ctx, func(ctx context.Context, e backend.Host) error {
			record, err := askJobs[jobwire.Record](ctx, e, jobwire.Request{Op: jobwire.Read, ID: args[0]}, 0)
			if err != nil {
				return err
			}
			if p.json() {
				return output.JSON(p.stdout, record.View(values.ToJSON))
			}
			return printRecord(p.stdout, record.View(values.ToJSON), time.Now())
		})
	})
}

// askJobs sends a request to the host's stored jobs. A zero timeout is the host's call_timeout.
func askJobs[Answer any](ctx context.Context, e backend.Host, request jobwire.Request, timeout time.Duration) (answer Answer, _ error) {
	inv := backend.Invocation{Tool: jobwire.Tool, Timeout: timeout}
	encoded, err := snakepit.EncodeArgs(request)
	if err != nil {
		return answer, err
	}
	if err := values.Decode(encoded, &inv.Args); err != nil {
		return answer, err
	}
	result, err := e.Call(ctx, inv)
	if err != nil {
		return answer, asCancelled(ctx, err)
	}
	err = values.Decode(result, &answer)
	return answer, err
}
