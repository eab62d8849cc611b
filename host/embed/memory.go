package embed

import (
	"cmp"
	"context"
	"path/filepath"
	"sync/atomic"

	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/memorystore"
)

const (
	// memoryFolder has the checkpoints of sessions. It's in the data directory, or in a private host's run folder.
	memoryFolder = "memory"
	// memorySocket is in the run folder. Its path is shorter than that of any worker's socket, whose length
	// the launcher checks.
	memorySocket = "memory.sock"
)

// hostMemory has the parts that keep the memory of sessions.
type hostMemory struct {
	store  *memorystore.Store // nil until openMemory
	server memorystore.Server // answers other nodes
	local  *checkpoint.Local  // the registry of a private host; nil: the host has a data directory

	backupWarning atomic.Pointer[string] // nil: the latest scheduled backup has all that it was to include
}

// openMemory makes the store, and gives it to the engine. The store touches nothing before it's used.
func (h *Host) openMemory() {
	cfg := memorystore.Config{
		Dir:    filepath.Join(cmp.Or(h.dirs.Data(), h.dirs.Run()), memoryFolder),
		Socket: filepath.Join(h.dirs.Run(), memorySocket),
		Limit:  h.set.host.MaxMemoryStore, NoSync: h.dirs.Data() == "", Logger: h.logger.Named("memory"),
	}
	if h.registry != nil {
		cfg.Registry = h.registry.Memories()
	} else {
		cfg.Registry = h.memory.local.Memories()
	}
	if h.node != nil {
		cfg.Cluster = h.node.MemoryCluster()
	}
	h.memory.store = memorystore.New(cfg)
	h.memory.server.Bind(h.memory.store)
	h.engine.UseMemoryStore(h.memory.store)
}

// evacuateMemory gives other nodes the checkpoints that only this node has.
func (h *Host) evacuateMemory(ctx context.Context) error { return h.memory.store.Evacuate(ctx) }
