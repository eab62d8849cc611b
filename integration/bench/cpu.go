package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/plugin/proc"
)

// ticksPerSecond is the unit of times in /proc.
const ticksPerSecond = 100

// withOwnCPU counts the CPU time of this program and of these processes. The whole machine's would include the
// background work of the system that this one is compared with.
func withOwnCPU(run system, pids []int) system {
	pids = append(pids, os.Getpid())
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		before, began := usedSeconds(pids), time.Now()
		f, err := run(ctx, w, d)
		f.CPU = (usedSeconds(pids) - before) / time.Since(began).Seconds() / f.Rate
		return f, err
	}
}

// usedSeconds is the CPU time that these processes have used.
func usedSeconds(pids []int) (seconds float64) {
	for _, pid := range pids {
		id, _ := proc.Identify(pid) // one that is gone counts as zero
		seconds += proc.CPUSeconds(id)
	}
	return seconds
}

// busySeconds is the CPU time that the machine has used.
func busySeconds() float64 {
	stat, _ := os.ReadFile("/proc/stat") // without it the column is zero
	var user, nice, system, idle, wait, irq, softIRQ float64
	_, _ = fmt.Sscanf(string(stat), "cpu %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &wait, &irq, &softIRQ)
	return (user + nice + system + irq + softIRQ) / ticksPerSecond
}
