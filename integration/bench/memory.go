package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// withMemory wraps run, so that its figures include the anonymous memory of the host and of the workers after each
// measurement. host and workers are process ids.
func withMemory(run system, host int, workers []int) system {
	return func(ctx context.Context, w workload, d time.Duration) (figures, error) {
		f, err := run(ctx, w, d)
		if err != nil {
			return f, err
		}
		f.HostMemory, err = memoryOf(host, "Anonymous")
		for _, pid := range workers {
			memory, unread := memoryOf(pid, "Anonymous")
			f.WorkerMemory += memory
			err = errors.Join(err, unread)
		}
		return f, err
	}
}

// memoryOf returns a field of a process's smaps_rollup, in bytes. The field "Pss" counts a page that n processes share as
// 1/n of a page. The field "Anonymous" leaves out file-backed pages, such as those of the executable.
func memoryOf(pid int, field string) (uint64, error) { return sizeIn(pid, "smaps_rollup", field) }

// sizeIn returns a size from one of a process's files in /proc, in bytes.
func sizeIn(pid int, file, field string) (uint64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\n"+field+":")
	var kib uint64
	_, err = fmt.Sscan(rest, &kib)
	return kib << 10, err
}

// memoryTable returns the table of memory use. Each line compares a small load with a large load, for the workloads whose
// memory was measured.
func (r *report) memoryTable() [][]string {
	table := [][]string{{"MEMORY", "HOST", "WORKERS", "FOR EACH MORE CALLER OR SESSION"}}
	for _, t := range ratios() {
		many, few := r.find(t.ours), r.find(t.beside)
		if many == nil || few == nil || few.HostMemory == 0 {
			continue
		}
		table = append(table, []string{
			t.name, fromTo(few.HostMemory, many.HostMemory), fromTo(few.WorkerMemory, many.WorkerMemory), fmt.Sprintf("%.1f KiB", growth(few, many)),
		})
	}
	return table
}

// memoryMetrics returns how many KiB of memory each further caller and each further session costs. Each value is measured
// on an embedded host and on a served host, and the larger result counts.
func (r *report) memoryMetrics() map[string]float64 {
	metrics := map[string]float64{}
	for _, t := range ratios() {
		many, few := r.find(t.ours), r.find(t.beside)
		if many == nil || few == nil || few.HostMemory == 0 {
			continue
		}
		name := "caller-KiB"
		if many.sessions > 0 {
			name = "session-KiB"
		}
		metrics[name] = max(metrics[name], growth(few, many))
	}
	return metrics
}

// growth is what each further caller or session adds to the memory of the host and its workers, in KiB.
func growth(few, many *row) float64 {
	more := float64(many.Callers + many.sessions - few.Callers - few.sessions)
	return (float64(many.HostMemory+many.WorkerMemory) - float64(few.HostMemory+few.WorkerMemory)) / more / (1 << 10)
}

func fromTo(few, many uint64) string {
	return fmt.Sprintf("%.1f to %.1f MiB", float64(few)/(1<<20), float64(many)/(1<<20))
}
