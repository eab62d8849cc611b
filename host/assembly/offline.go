package assembly

import (
	"io"
	"path/filepath"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/host/assembly/internal/datadir"
	"github.com/snakepit-go/snakepit/host/assembly/internal/deploy"
	"github.com/snakepit-go/snakepit/host/internal/engine/keptresults"
	"github.com/snakepit-go/snakepit/internal/bucket"
	"github.com/snakepit-go/snakepit/internal/checkpoint"
	"github.com/snakepit-go/snakepit/internal/memorystore"
	"github.com/snakepit-go/snakepit/internal/tokens"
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

	HasJobs      bool   `json:"has_jobs,omitempty"`       // the backup's stored jobs were restored
	LacksJobs    bool   `json:"lacks_jobs,omitempty"`     // the backup lacks its stored jobs, since they were damaged
	JobsSetAside string `json:"jobs_set_aside,omitempty"` // the new path of the store of jobs that was there

	HadNodes bool `json:"-"` // the backup is of a cluster, whose later revocations it lacks
}

// Restore makes a data directory's registry from a backup, as a new cluster of one
// node. It makes the directory if needed. An existing registry is renamed; its node keeps
// its id, and so its certificate. The new generation exceeds that of the backup, that of
// the existing registry, and past; zero: no later one is known.
//
// Sessions get their memory back if the backup includes it. Existing checkpoints are
// renamed too, since the new registry's host would remove them. The results of calls with ids are removed, since the
// backup may lack what those calls have done.
//
// If the backup has stored jobs, an existing store is renamed; otherwise it stays. Either way the next host pauses
// the jobs, since some may have run since the backup.
//
// Errors: exists when a host has the directory; those of cluster.Restore, and then
// nothing has changed.
func Restore(dataDir string, backup io.Reader, past uint64) (RegistryReport, error) {
	var made cluster.Restored
	var jobs jobsInBackup
	aside, err := datadir.Replace(dataDir, func(old, next datadir.Folders) (err error) {
		if f, ok := backup.(*bucket.File); ok {
			past = max(past, f.Generation)
			if err := f.EachBundle(deploy.NewStore(dataDir).AddFromBackup); err != nil {
				return err
			}
		}
		backup, jobs, err = restoreJobs(backup, next.Jobs)
		if err != nil {
			return err
		}
		store := memorystore.New(memorystore.Config{Dir: next.Memory, Registry: checkpoint.NewLocal(0).Memories()})
		made, err = cluster.RestoreWith(old.Registry, next.Registry, backup, past, store)
		if err != nil {
			return err
		}
		if err := tokens.DataDir(dataDir).Suspend(); err != nil {
			return err
		}
		return keptresults.RemoveJournal(filepath.Join(dataDir, resultsFolder))
	})
	return RegistryReport{
		DataDir: dataDir, Node: made.Node, Cluster: made.Cluster, From: made.From, Generation: made.Generation, Sessions: made.Sessions,
		Gone: []string{}, SetAside: aside.Registry, MemorySetAside: aside.Memory, WithoutMemory: made.WithoutMemory,
		HasJobs: jobs == wholeJobs && err == nil, LacksJobs: jobs == lostJobs, JobsSetAside: aside.Jobs, HadNodes: made.HadNodes,
	}, err
}

// Recover makes the node of a data directory a cluster of its own. It's for a cluster
// whose majority is lost for good, and for a host that doesn't start since its registry is damaged.
// Errors: exists when a host has the directory; those
// of cluster.Recover.
func Recover(dataDir string) (RegistryReport, error) {
	r := RegistryReport{DataDir: dataDir}
	err := datadir.WithRegistry(dataDir, func(registry string) error {
		if datadir.CheckRegistry(dataDir) != nil { // Nothing is left of the registry, so the next host begins a new one.
			id, err := cluster.BeginAfterLoss(registry)
			r.Node, r.Gone = id, []string{}
			return err
		}
		made, err := cluster.Recover(registry)
		r.Node, r.Cluster, r.From, r.Generation, r.Sessions = made.Node, made.Cluster, made.From, made.Generation, made.Sessions
		r.Gone = append([]string{}, made.Gone...)
		return err
	})
	return r, err
}
