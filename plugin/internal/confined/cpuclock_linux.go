package confined

import (
	"time"

	"golang.org/x/sys/unix"
)

// exactCPUTime returns the CPU time of all threads of a process to the nanosecond, or zero if the process is gone.
func exactCPUTime(pid int) time.Duration {
	const schedulersClock = 2
	clock := ^int32(pid)<<3 | schedulersClock //nolint:gosec // as clock_getcpuclockid(3) makes it; a pid has 22 bits
	var spent unix.Timespec
	if unix.ClockGettime(clock, &spent) != nil {
		return 0
	}
	return time.Duration(spent.Nano())
}
