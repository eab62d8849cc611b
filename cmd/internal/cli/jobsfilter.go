package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/snakepit-go/snakepit/internal/jobwire"
)

func jobFilterFlags() []string {
	return []string{"tool", "session", "caller", "prefix", "since", "until"}
}

func addJobFilter(cmd *cobra.Command, r *jobwire.Request) {
	flags := cmd.Flags()
	flags.Var(&choice{(*string)(&r.State), jobwire.StateNames()}, "state", "only the jobs in `STATE`: queued, running, done, failed or cancelled")
	flags.StringVar(&r.Tool, "tool", "", "only the jobs of the tool `NAME`")
	flags.StringVar(&r.Session, "session", "", "only the jobs of session `S`")
	flags.StringVar(&r.Caller, "caller", "", "only the jobs of the token or JWT subject `NAME`")
	flags.StringVar(&r.Prefix, "prefix", "", "only the jobs whose ids begin with `TEXT`, in the order of the ids")
	flags.Var(&moment{&r.Since}, "since", "only the jobs ended or due from `TIME` on: 2030-05-01T03:00Z, or 12h for so long ago")
	flags.Var(&moment{&r.Until}, "until", "as --since, before `TIME`")
	complete(cmd, "state", cobra.FixedCompletions(jobwire.StateNames(), cobra.ShellCompDirectiveNoFileComp))
	for _, name := range jobFilterFlags() {
		complete(cmd, name, cobra.NoFileCompletions)
	}
}

// idsOrFilter takes one of the two. A flag that is empty, as from a variable that isn't set, would widen the filter.
func idsOrFilter(r *jobwire.Request) cobra.PositionalArgs {
	return func(cmd *cobra.Command, ids []string) error {
		for _, name := range jobFilterFlags() {
			if flag := cmd.Flag(name); flag.Changed && flag.Value.String() == "" {
				return fmt.Errorf("--%s is empty: give it a value, or leave it out", name)
			}
		}
		if r.HasFilter() == (len(ids) > 0) || (r.WithNeeds && len(ids) == 0) {
			return errors.New("give either the ids of jobs, or a filter such as --tool NAME")
		}
		return nil
	}
}

// moment is a flag that takes a time, or how long ago that was.
type moment struct{ micros *int64 }

func (m *moment) Type() string { return "time" }

func (m *moment) String() string {
	t := jobwire.Time(*m.micros)
	return (&instant{&t}).String()
}

func (m *moment) Set(text string) error {
	var t time.Time
	var ago time.Duration
	if (&seconds{&ago}).Set(text) == nil {
		t = time.Now().Add(-ago)
	} else if err := (&instant{&t}).Set(text); err != nil {
		return fmt.Errorf("%w; or how long ago, like 12h", err)
	}
	*m.micros = jobwire.Micros(t)
	return nil
}
