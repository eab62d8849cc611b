package telemetry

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
	for _, w := range s.Workers {
		for device, size := range w.DeviceMemory {
			out.value(float64(size), w.Pool, string(w.ID), device)
		}
	}
}
