package telemetry

import (
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/internal/engine/durability"
	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/jobwire"
	"github.com/snakepit-go/snakepit/internal/members"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/poolstatus"
	"github.com/snakepit-go/snakepit/internal/stats"
)

// Snapshot is the state of a host that metrics are made of.
type Snapshot struct {
	host.Status

	Workers     []poolstatus.Worker
	CPUSeconds  map[driver.WorkerID]float64
	Tools       map[string]map[string]stats.ToolTotals // by pool and tool
	Healthy     map[string]bool                        // by pool
	MaxSessions int
	// SessionsUsed and StoreUsed are the used parts of max_sessions and max_memory_store, or of one token's share.
	SessionsUsed, StoreUsed float64
	Shims                   int
	Disk                    members.Disk // zero: there's no data directory
	DiskFailing             bool
	BackupFailed            bool
	Cluster                 *members.Cluster // nil: the host is no node
	Memory                  durability.MemoryStats
	MemoryStore             memorystore.Usage
	StoredJobs              *jobwire.Summary // nil: no store of jobs is open
	EndedJobs               map[jobwire.State]uint64

	hub *Hub
}

// countCPU adds what workers have used since the last snapshot to the sums of their pools, so that
// the sums don't fall when a worker ends. The caller holds Hub.scraping.
func (h *Hub) countCPU(s *Snapshot) {
	seen := make(map[driver.WorkerID]float64, len(s.Workers))
	for _, w := range s.Workers {
		seen[w.ID] = max(s.CPUSeconds[w.ID], h.workerCPU[w.ID])
		h.poolCPU[w.Pool] += seen[w.ID] - h.workerCPU[w.ID]
	}
	h.workerCPU = seen
}
