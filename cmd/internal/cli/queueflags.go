package cli

import (
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/snakepit-go/snakepit/internal/driver"
)

// addQueueFlags adds the flags that say when and where a call runs.
func (p *program) addQueueFlags(cmd *cobra.Command, f *callFlags) {
	flags := cmd.Flags()
	flags.StringVar(&f.caller, "caller", "", "the queue `NAME`, for fair shares (default: the session or connection)")
	flags.Var(&f.priority, "priority", "the call's priority `CLASS` in the queue: low, normal (default) or high")
	flags.Var(&f.affinity, "affinity", "`MODE` if a session's home is busy: hint, home, strict_queue or strict_fail_fast")
	flags.Var(&f.availability, "availability", "`MODE` of a new session: strict (can move, default) or local (stays on its node)")
	complete(cmd, "availability", cobra.FixedCompletions(availabilities(), cobra.ShellCompDirectiveNoFileComp))
	complete(cmd, "caller", cobra.NoFileCompletions)
	complete(cmd, "priority", cobra.FixedCompletions(priorities(), cobra.ShellCompDirectiveNoFileComp))
	complete(cmd, "affinity", cobra.FixedCompletions(affinities(), cobra.ShellCompDirectiveNoFileComp))
}

// priority is a flag that takes a call's class by its name.
type priority driver.Priority

var (
	_ pflag.Value = (*priority)(nil)
	_ pflag.Value = (*affinity)(nil)
	_ pflag.Value = (*availability)(nil)
)

// priorities returns the names of the priorities, from PriorityLow on.
func priorities() []string { return []string{"low", "normal", "high"} }

func affinities() []string {
	return []string{string(driver.AffinityHint), string(driver.AffinityHome), string(driver.AffinityStrictQueue), string(driver.AffinityStrictFailFast)}
}

func (p *priority) Type() string { return "priority" }

func (p *priority) String() string {
	if *p == 0 {
		return ""
	}
	return priorities()[*p-priority(driver.PriorityLow)]
}

func (p *priority) Set(text string) error {
	n := slices.Index(priorities(), text)
	if n < 0 {
		return wantOneOf(text, priorities())
	}
	*p = priority(n) + priority(driver.PriorityLow)
	return nil
}

// affinity is a flag that takes an affinity by its name.
type affinity driver.Affinity

func (a *affinity) Type() string   { return "affinity" }
func (a *affinity) String() string { return string(*a) }

func (a *affinity) Set(text string) error {
	if !slices.Contains(affinities(), text) {
		return wantOneOf(text, affinities())
	}
	*a = affinity(text)
	return nil
}

// availability is a flag that takes an availability by its name.
type availability driver.Availability

func availabilities() []string {
	return []string{string(driver.AvailabilityStrict), string(driver.AvailabilityLocal)}
}

func (a *availability) Type() string   { return "availability" }
func (a *availability) String() string { return string(*a) }

func (a *availability) Set(text string) error {
	if !slices.Contains(availabilities(), text) {
		return wantOneOf(text, availabilities())
	}
	*a = availability(text)
	return nil
}
