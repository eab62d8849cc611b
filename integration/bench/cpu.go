package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/internal/proc"
)

// ticksPerSecond is the unit of times in /proc.
const ticksPerSecond = 100

// withOwnCPU wraps run, so that its figures include the CPU time per call of this program and of the processes in pids.
// The whole machine's CPU time would also include the background work of the other system in the comparison.
func withOwnCPU(run system, pids []int) system {
	pids = append(pids, os.Getpid())
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		before, began := usedSeconds(pids), time.Now()
		f, err := run(ctx, w, d)
		f.CPU = (usedSeconds(pids) - before) / time.Since(began).Seconds() / f.Rate
		return f, err
	}
}

// usedSeconds returns the total CPU time that the processes in pids have used.
func usedSeconds(pids []int) (seconds float64) {
	for _, pid := range pids {
		id, _ := proc.Identify(pid) // a process that has exited counts as zero
		seconds += proc.CPUSeconds(id)
	}
	return seconds
}

// busySeconds returns the CPU time that the whole machine has used since it booted.
func busySeconds() float64 {
	stat, _ := os.ReadFile("/proc/stat") // if the file can't be read, the report shows a CPU time of zero
	var user, nice, system, idle, wait, irq, softIRQ float64
	_, _ = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &wait, &irq, &softIRQ)
	return (user + nice + system + irq + softIRQ) / ticksPerSecond
}
