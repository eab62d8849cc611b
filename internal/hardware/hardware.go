package hardware

import (
	"context"
	"runtime"
)

// Hardware is what a machine has.
type Hardware struct {
	Platform string   `json:"platform"` // "linux/amd64"
	CPU      CPU      `json:"cpu"`
	CUDA     *CUDA    `json:"cuda"` // nil: none
	ROCm     *ROCm    `json:"rocm"` // nil: none
	MPS      *Device  `json:"mps"`  // nil: not an Apple processor
	Notes    []string `json:"notes,omitempty"`
}

// CPU is the processor, and the memory beside it.
type CPU struct {
	Model           string   `json:"model"`
	Cores           int      `json:"cores"`   // physical
	Threads         int      `json:"threads"` // logical
	Usable          int      `json:"usable"`  // logical, by this process
	Features        []string `json:"features"`
	MemoryTotal     uint64   `json:"memory_total_bytes"`
	MemoryAvailable uint64   `json:"memory_available_bytes"` // zero: not known
}

// CUDA is NVIDIA's driver and its devices.
type CUDA struct {
	Driver  string   `json:"driver"`
	Version string   `json:"version"` // the newest CUDA that the driver runs; empty: not known
	Devices []Device `json:"devices"`
}

// ROCm is AMD's driver and its devices.
type ROCm struct {
	Driver  string   `json:"driver"` // empty: not known
	Devices []Device `json:"devices"`
}

// Device is one accelerator.
type Device struct {
	Index       int    `json:"index"`
	Name        string `json:"name"`
	UUID        string `json:"uuid"` // empty: not known
	MemoryTotal uint64 `json:"memory_total_bytes"`
	MemoryFree  uint64 `json:"memory_free_bytes"` // zero: not known
	// MIG are the UUIDs of the instances that the GPU is divided into. It's empty if the GPU isn't divided.
	MIG UUIDs `json:"mig,omitempty"`
}

// The kinds of device.
const (
	KindCPU  = "cpu"
	KindCUDA = "cuda"
	KindROCm = "rocm"
	KindMPS  = "mps"
)

// Accelerator is the kind that "auto" stands for.
func (h Hardware) Accelerator() string {
	for _, kind := range []string{KindCUDA, KindROCm, KindMPS} {
		if len(h.Devices(kind)) > 0 {
			return kind
		}
	}
	return KindCPU
}

// Devices returns the devices of a kind. The CPU doesn't count as a device.
func (h Hardware) Devices(kind string) []Device {
	switch {
	case kind == KindCUDA && h.CUDA != nil:
		return h.CUDA.Devices
	case kind == KindROCm && h.ROCm != nil:
		return h.ROCm.Devices
	case kind == KindMPS && h.MPS != nil:
		return []Device{*h.MPS}
	}
	return nil
}

// Detector detects the hardware once and caches the result.
type Detector struct {
	turn  chan struct{} // holds a token; Detect takes it
	found *Hardware     // guarded by the token
}

// New returns a detector with an empty cache.
func New() *Detector {
	d := &Detector{turn: make(chan struct{}, 1)}
	d.turn <- struct{}{}
	return d
}

// Detect returns the machine's hardware. The first call detects it, for a few seconds at most;
// later calls return the same result. ctx bounds the wait.
func (d *Detector) Detect(ctx context.Context) (Hardware, error) {
	select {
	case <-d.turn:
	case <-ctx.Done():
		return Hardware{}, context.Cause(ctx)
	}
	defer func() { d.turn <- struct{}{} }()
	if d.found == nil {
		h := detect(ctx)
		if ctx.Err() != nil { // the detection was cut short
			return Hardware{}, context.Cause(ctx)
		}
		d.found = &h
	}
	return *d.found, nil
}

// Forget empties the cache.
func (d *Detector) Forget() {
	<-d.turn
	d.found = nil
	d.turn <- struct{}{}
}

// detect detects the hardware, without the cache.
func detect(ctx context.Context) Hardware {
	h := Hardware{Platform: runtime.GOOS + "/" + runtime.GOARCH, CPU: detectCPU(ctx)}
	var note string
	h.CUDA, note = detectCUDA(ctx)
	if note != "" {
		h.Notes = append(h.Notes, note)
	}
	h.ROCm, note = detectROCm(ctx)
	if note != "" {
		h.Notes = append(h.Notes, note)
	}
	if runtime.GOOS == "darwin" && runtime.GOARCH == "arm64" {
		h.MPS = &Device{Name: h.CPU.Model, MemoryTotal: h.CPU.MemoryTotal, MemoryFree: h.CPU.MemoryAvailable}
	}
	return h
}
