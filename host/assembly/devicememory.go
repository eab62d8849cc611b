package assembly

import (
	"context"

	"github.com/snakepit-go/snakepit/internal/hardware"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// workersWithDeviceMemory lists the workers of a pool, or of all pools. It may block while it asks the GPUs' driver.
func (h *Host) workersWithDeviceMemory(ctx context.Context, pool string) []poolstatus.Worker {
	workers := h.engine.Workers(pool)
	onGPUs := h.gpuMemory.Read(context.WithoutCancel(ctx)) // Other callers get this reading too.
	if len(onGPUs) == 0 {
		return workers
	}
	all, _ := proc.All() // Without the list, only the workers' own processes count.
	tree := proc.NewTree(all)
	for i, w := range workers {
		if hasProcess := w.Process.PID != 0; hasProcess {
			workers[i].DeviceMemory = deviceMemoryOf(w, tree, onGPUs)
		}
	}
	return workers
}

// deviceMemoryOf sums up the memory of a worker and its descendants, by device.
func deviceMemoryOf(w poolstatus.Worker, tree proc.Tree, onGPUs []hardware.ProcessMemory) map[string]uint64 {
	isOwn := map[int]bool{w.Process.PID: true}
	for _, child := range tree.Below(w.Process.PID) {
		isOwn[child.PID] = true
	}
	sums := map[string]uint64{}
	for _, p := range onGPUs {
		if !isOwn[p.PID] {
			continue
		}
		if len(w.Devices) == 1 { // nvidia-smi names the whole GPU, also for a MIG instance.
			p.Device = w.Devices[0]
		}
		sums[p.Device] += p.Bytes
	}
	return sums
}
