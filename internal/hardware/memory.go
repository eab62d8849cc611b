package hardware

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// memoryPatience is short, because a scrape of the metrics waits for the reading.
	memoryPatience = 2 * time.Second
	// memoryMaxAge is how long a reading is reused, so that frequent scrapes don't keep the driver busy.
	memoryMaxAge = 5 * time.Second
)

// ProcessMemory is the memory that one process has on one device.
type ProcessMemory struct {
	PID    int
	Device string // "cuda:GPU-5f2e…"
	Bytes  uint64
}

// MemoryReader tells the memory of processes on NVIDIA's GPUs. Its zero value is ready, and it's
// safe for concurrent use.
type MemoryReader struct {
	last atomic.Pointer[memoryReading]
}

type memoryReading struct {
	at        time.Time
	processes []ProcessMemory
}

// Read returns what nvidia-smi has listed within the last 5 s, and otherwise blocks while it asks
// again. It returns nothing if nvidia-smi is missing, fails or is slow. The result must not be changed.
func (r *MemoryReader) Read(ctx context.Context) []ProcessMemory {
	if last := r.last.Load(); last != nil && time.Since(last.at) < memoryMaxAge {
		return last.processes
	}
	ctx, cancel := context.WithTimeout(ctx, memoryPatience)
	defer cancel()
	text, err := output(ctx, "nvidia-smi", "--query-compute-apps=pid,gpu_uuid,used_memory", "--format=csv,noheader,nounits")
	reading := &memoryReading{at: time.Now()}
	if err == nil {
		reading.processes = parseProcesses(text)
	}
	r.last.Store(reading)
	return reading.processes
}

// parseProcesses leaves out messages, and processes whose memory the driver doesn't tell ([N/A]).
func parseProcesses(text string) (all []ProcessMemory) {
	for line := range strings.Lines(text) {
		first, rest, _ := strings.Cut(line, ",")
		uuid, used, _ := strings.Cut(rest, ",")
		pid, err := strconv.Atoi(strings.TrimSpace(first))
		if size := mebibytes(used); err == nil && size > 0 {
			all = append(all, ProcessMemory{PID: pid, Device: KindCUDA + ":" + known(uuid), Bytes: size})
		}
	}
	return all
}
