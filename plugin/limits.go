package plugin

import (
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/sandbox"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/plugin/internal/confined"
)

// limitsOf converts a pool's limits to the shim's type.
func limitsOf(l driver.Limits) shim.Limits {
	return shim.Limits{Memory: l.Memory, OpenFiles: l.OpenFiles, Processes: l.Processes, CPU: l.CPU}
}

// setLimits says what the process is held to, before it runs or prints. policy is nil without a sandbox.
// In a sandbox the SDK sets the rlimits, for the confined processes alone, and the shim adds a cgroup's.
func (p *process) setLimits(spec driver.Spec, policy *sandbox.Policy) {
	p.limits, p.sandbox = limitsOf(spec.Settings.Limits), policy
	if policy == nil {
		return
	}
	total := confined.TotalsOf(*policy, spec.Settings.SharedMemory)
	p.limits = shim.Limits{CPU: p.limits.CPU, GroupMemory: total.Memory, GroupProcesses: total.Tasks}
	if p.isUntrusted() {
		p.log.isUntrusted = true
		p.log.allowance = newAllowance(policy.Output)
	}
}

// limitReport logs which limits of the workers are enforced, at debug level. If a limit isn't
// enforced, it logs that once for each pool and limit, as an error: the user has set the limit, the
// workers start all the same, and the default log level hides warnings.
type limitReport struct {
	mu     sync.Mutex // guards logged
	logged map[string]bool
}

func (r *limitReport) log(log hclog.Logger, pool string, all []shim.Limit) {
	for _, l := range all {
		switch {
		case l.By != "":
			log.Debug("the worker is held to a limit", "limit", l.What, "by", l.By)
		case r.isFirst(pool + " " + l.What):
			log.Error("the workers of a pool aren't held to a limit that it asks for", "pool", pool, "limit", l.What, "why", l.Why, "knob", "limit_"+l.What)
		}
	}
}

func (r *limitReport) isFirst(what string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.logged == nil {
		r.logged = map[string]bool{}
	}
	was := r.logged[what]
	r.logged[what] = true
	return !was
}

// lacksMemory reports whether a line of standard error has the words that libraries and runtimes
// print when an allocation fails, before the process ends.
func lacksMemory(line string) bool {
	words := []string{"MemoryError", "bad_alloc", "Cannot allocate memory", "out of memory", "Out of memory"}
	return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(line, word) })
}
