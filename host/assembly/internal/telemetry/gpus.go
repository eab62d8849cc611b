package telemetry

import (
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/proc"
)

func gpuMetrics() []Metric {
	labels := []string{"pool", "worker", "device"}
	return []Metric{
		{
			Name: "snakepit_gpu_worker_info", Type: Gauge, Labels: labels,
			Help: "1 for each GPU that gpus_per_worker has assigned to a worker, whole or in part.",
			read: readDevices,
		},
		{
			Name: "snakepit_gpu_worker_memory_bytes", Type: Gauge, Unit: "By", Labels: labels,
			Help: "Memory that a worker and its child processes have on an NVIDIA GPU. There is no series while nvidia-smi lists none of these processes.",
			read: readDeviceMemory,
		},
	}
}

func readDevices(s *Snapshot, out samples) {
	for _, w := range s.Workers {
		for _, device := range w.Devices {
			out.value(1, w.Pool, string(w.ID), device)
		}
	}
}

func readDeviceMemory(s *Snapshot, out samples) {
	if len(s.GPUMemory) == 0 {
		return
	}
	all, _ := proc.All() // without the list, only the workers' own processes count
	tree := proc.NewTree(all)
	for _, w := range s.Workers {
		if w.Process.PID == 0 { // it has no process yet
			continue
		}
		for device, size := range s.deviceMemoryOf(w, tree) {
			out.value(float64(size), w.Pool, string(w.ID), device)
		}
	}
}

// deviceMemoryOf sums up the memory of a worker and its descendants, by device.
func (s *Snapshot) deviceMemoryOf(w poolstatus.Worker, tree proc.Tree) map[string]uint64 {
	isOwn := map[int]bool{w.Process.PID: true}
	for _, child := range tree.Below(w.Process.PID) {
		isOwn[child.PID] = true
	}
	sums := map[string]uint64{}
	for _, p := range s.GPUMemory {
		if !isOwn[p.PID] {
			continue
		}
		if len(w.Devices) == 1 { // nvidia-smi names the whole GPU, also for a MIG instance
			p.Device = w.Devices[0]
		}
		sums[p.Device] += p.Bytes
	}
	return sums
}
