package shim

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// ApplyLimits limits a process of this user, and all that it starts from now on, by rlimits
// alone. It says which limits are enforced.
func ApplyLimits(pid int, l Limits) []Limit { return applyLimits(pid, nil, l) }

// applyLimits limits a process. Its cgroup does that where it has the controllers, and counts
// the worker and its descendants together. Otherwise rlimits do, and count each process by
// itself. The process may already run: it keeps what it has taken, and further requests are
// refused.
func applyLimits(pid int, c *cgroup, l Limits) []Limit {
	var out []Limit
	if l.Memory > 0 {
		out = append(out, limitBy(LimitMemory, c.limitMemory(l.Memory), func() error {
			// The data segment, not the address space: runtimes reserve far more of that than they use.
			return setRlimit(pid, unix.RLIMIT_DATA, uint64(l.Memory)) //nolint:gosec // positive
		}))
	}
	if l.OpenFiles > 0 {
		out = append(out, limitBy(LimitOpenFiles, errNoController, func() error {
			return setRlimit(pid, unix.RLIMIT_NOFILE, uint64(l.OpenFiles)) //nolint:gosec // positive
		}))
	}
	if l.Processes > 0 {
		out = append(out, limitBy(LimitProcesses, c.limitProcesses(l.Processes), func() error {
			if hasNoProcessLimit() {
				return errors.New("the process limit (RLIMIT_NPROC) doesn't apply to root, and there's no cgroup with the controller pids")
			}
			return setRlimit(pid, unix.RLIMIT_NPROC, uint64(l.Processes)) //nolint:gosec // positive
		}))
	}
	if l.GroupMemory > 0 && c.limitMemory(l.GroupMemory) == nil {
		_ = writeCgroup(c.dir, "memory.oom.group", "0") // a kernel without this file does the same
		out = append(out, Limit{What: LimitMemory, By: ByCgroup})
	}
	if l.GroupProcesses > 0 && c.limitProcesses(l.GroupProcesses) == nil {
		out = append(out, Limit{What: LimitProcesses, By: ByCgroup})
	}
	if l.CPU > 0 {
		out = append(out, limitBy(LimitCPU, c.limitCPU(l.CPU), func() error {
			return errors.New("there's no cgroup with the controller cpu")
		}))
	}
	return out
}

// limitBy tries an rlimit where the cgroup can't do it.
func limitBy(what string, cgroup error, rlimit func() error) Limit {
	if cgroup == nil {
		return Limit{What: what, By: ByCgroup}
	}
	err := rlimit()
	switch {
	case err == nil:
		return Limit{What: what, By: ByRlimit}
	case !errors.Is(cgroup, errNoController):
		err = fmt.Errorf("%w; %w", cgroup, err)
	}
	return Limit{What: what, Why: err.Error()}
}

// setRlimit sets the soft and the hard limit, so a worker can't raise it again. If the user's
// own limit is lower, setRlimit sets that lower limit, and an error says so.
func setRlimit(pid, resource int, n uint64) error {
	err := unix.Prlimit(pid, resource, &unix.Rlimit{Cur: n, Max: n}, nil)
	if errors.Is(err, unix.EPERM) {
		var own unix.Rlimit
		if unix.Prlimit(pid, resource, nil, &own) == nil && own.Max < n {
			own.Cur = own.Max
			return errors.Join(fmt.Errorf("the user's hard limit allows at most %d: %w", own.Max, err), unix.Prlimit(pid, resource, &own, nil))
		}
	}
	return err
}

// hasNoProcessLimit reports whether the kernel lets this user have any number of processes. It
// does for root, but not for the root of a user namespace.
func hasNoProcessLimit() bool {
	ids, err := os.ReadFile("/proc/self/uid_map")
	wholeMap := []string{"0", "0", "4294967295"} // every id stands for itself
	inUserNamespace := err == nil && !slices.Equal(strings.Fields(string(ids)), wholeMap)
	return os.Getuid() == 0 && !inUserNamespace
}
