package assembly

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/registry"
)

// memorySocket is in the run folder. Its path is shorter than that of any worker's socket, whose length
// the launcher checks.
const memorySocket = "memory.sock"

// hostMemory has the parts that keep the memory of sessions.
type hostMemory struct {
	store  *memorystore.Store // nil until openMemory
	server memorystore.Server // answers other nodes
	local  *registry.Local    // the registry of a private host; nil: the host has a data directory
}

// keepMemoryOfLostLog saves the checkpoints from the store's collector if the registry has lost its log, and with it
// the records of the latest checkpoints.
func keepMemoryOfLostLog(registry *cluster.Node, dirs *datadir.Dirs, logger hclog.Logger) {
	if registry == nil || !registry.HasLostLog() {
		return
	}
	kept, err := dirs.KeepMemory()
	switch {
	case err != nil:
		logger.Error("the registry has lost its log, and the checkpoints that it no longer names can't be kept", "error", err)
	case kept != "":
		logger.Error("the registry has lost its log, so the checkpoints of sessions are kept in a second folder; remove it when you don't need them", "folder", kept)
	}
}

// openMemory makes the store, which touches nothing before it's used. It takes copies from now on: a new member may
// need minutes to build its code, and the only other node may need it for each second copy.
func (h *Host) openMemory() {
	cfg := memorystore.Config{
		Dir: h.dirs.Memory(), Prepare: h.dirs.PrepareMemory,
		Socket: filepath.Join(h.dirs.Run(), memorySocket),
		Limit:  h.set.host.MaxMemoryStore, Copies: h.set.host.MemoryCopies, NoSync: h.dirs.Data() == "", Logger: h.logger.Named("memory"),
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
	if h.node != nil {
		h.node.UseMemoryStore(h.memory.store)
	}
}

// usage has the store's figures for the metrics.
func (m *hostMemory) usage() memorystore.Usage {
	usage := m.store.Usage()
	census, _ := m.store.Census()
	usage.Missing = census.Missing
	return usage
}

// warnings counts the sessions whose checkpoint has too few copies or none, or can't be loaded.
func (m *hostMemory) warnings(engine *host.Host, stranded string) (all []string) {
	census, _ := m.store.Census()
	if census.Missing > 0 {
		all = append(all, fmt.Sprintf("no node that is up has the memory of %d of the sessions: `snakepit sessions` shows them under TROUBLE", census.Missing))
	}
	if census.Short > 0 {
		all = append(all, fmt.Sprintf("the memory of %d of the sessions has fewer than %d live copies: see `snakepit cluster status`", census.Short, census.Wanted))
	}
	if stranded != "" {
		all = append(all, stranded)
	}
	if census.Unloadable == 0 { // MemoryStats reads all sessions.
		return all
	}
	if text, hint := engine.MemoryStats().UnloadableWarning(); text != "" {
		all = append(all, text+": "+hint)
	}
	return all
}

// evacuate gives other nodes the checkpoints that only this node has.
func (m *hostMemory) evacuate(ctx context.Context) error { return m.store.Evacuate(ctx) }
