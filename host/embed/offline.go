package embed

import (
	"io"
	"path/filepath"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/internal/datadir"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/memorystore"
)

// RegistryReport describes what [Restore] or [Recover] did to a data directory's
// registry.
type RegistryReport struct {
	DataDir    string   `json:"data_dir"`
	Node       string   `json:"node"`       // the id of its node
	Cluster    string   `json:"cluster"`    // the id of the new cluster
	From       string   `json:"from"`       // the id of the cluster before
	Generation uint64   `json:"generation"` // all epochs of a generation exceed those of lower ones
	Sessions   int      `json:"sessions"`
	Gone       []string `json:"gone"`      // ids of the nodes that can't come back
	SetAside   string   `json:"set_aside"` // the new path of the registry that was there; empty: there was none

	MemorySetAside string `json:"memory_set_aside,omitempty"` // the new path of the checkpoints that were there
	WithoutMemory  int    `json:"without_memory,omitempty"`   // sessions that had a checkpoint which the backup lacks
}

// Restore makes a data directory's registry from a backup, as a new cluster of one
// node. It makes the directory if needed. An existing registry is renamed; its node keeps
// its id, and so its certificate. The new generation exceeds that of the backup, that of
// the existing registry, and past; zero: no later one is known.
//
// Sessions get their memory back if the backup includes it. Existing checkpoints are
// renamed too, since the new registry's host would remove them.
//
// Errors: exists when a host has the directory; those of cluster.Restore, and then
// nothing has changed.
func Restore(dataDir string, backup io.Reader, past uint64) (RegistryReport, error) {
	r := RegistryReport{DataDir: dataDir, Gone: []string{}}
	err := datadir.ReplaceRegistry(dataDir, func(aside, registry string) error {
		memory := filepath.Join(dataDir, memoryFolder)
		return datadir.ReplaceFolder(memory, func(memoryAside string) error {
			store := memorystore.New(memorystore.Config{Dir: memory, Registry: checkpoint.NewLocal(0).Memories()})
			made, err := cluster.RestoreWith(aside, registry, backup, past, store)
			if err != nil {
				return err
			}
			r.Node, r.Cluster, r.From, r.Generation, r.Sessions = made.Node, made.Cluster, made.From, made.Generation, made.Sessions
			r.SetAside, r.MemorySetAside, r.WithoutMemory = aside, memoryAside, made.WithoutMemory
			return nil
		})
	})
	return r, err
}

// Recover makes the node of a data directory a cluster of its own. It's for a cluster
// whose majority is lost for good. Errors: exists when a host has the directory; those
// of cluster.Recover.
func Recover(dataDir string) (RegistryReport, error) {
	r := RegistryReport{DataDir: dataDir}
	err := datadir.WithRegistry(dataDir, func(registry string) error {
		made, err := cluster.Recover(registry)
		r.Node, r.Cluster, r.From, r.Generation, r.Sessions = made.Node, made.Cluster, made.From, made.Generation, made.Sessions
		r.Gone = append([]string{}, made.Gone...)
		return err
	})
	return r, err
}
