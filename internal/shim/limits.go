package shim

// Limits are the limits of a worker. Zero means no limit.
type Limits struct {
	Memory    int64   `json:"memory,omitempty"`     // bytes
	OpenFiles int     `json:"open_files,omitempty"` // descriptors
	Processes int     `json:"processes,omitempty"`  // and threads
	CPU       float64 `json:"cpu,omitempty"`        // CPUs' worth of time
	// GroupMemory and GroupProcesses hold only where a cgroup can count them, and no rlimit takes their
	// place. Above GroupMemory the kernel kills one process, and not all.
	GroupMemory    int64 `json:"group_memory,omitempty"`
	GroupProcesses int   `json:"group_processes,omitempty"`
}

// Limit says whether a limit that was asked for is enforced.
type Limit struct {
	What string `json:"what"`          // "memory", "open_files", "processes", "cpu"
	By   string `json:"by,omitempty"`  // "cgroup" or "rlimit"; empty if it isn't enforced
	Why  string `json:"why,omitempty"` // why it isn't enforced
}

// The limits by name.
const (
	LimitMemory    = "memory"
	LimitOpenFiles = "open_files"
	LimitProcesses = "processes"
	LimitCPU       = "cpu"
)

// The mechanisms that enforce a limit.
const (
	ByCgroup = "cgroup"
	ByRlimit = "rlimit"
)
