package datadir

import (
	"cmp"
	"path/filepath"

	"github.com/snakepit-go/snakepit/cluster"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// registryMarker is beside the registry's folder from the first time that a host has opened the registry.
	registryMarker = "has-registry"
	// memoryFormatFile is in each folder of checkpoints. It stands in for the marker, which earlier versions don't write.
	memoryFormatFile = "format"
)

// MarkRegistry records durably that a data directory has a registry, so that [CheckRegistry] notices its loss.
func MarkRegistry(dataDir string) error {
	path := filepath.Join(dataDir, registryMarker)
	if existing(path) != "" {
		return nil
	}
	const text = "This file lets the host notice if the folder named registry is missing.\n"
	return files.Replace(path, []byte(text), files.Options{})
}

// CheckRegistry fails if a data directory has had a registry, and has none now. A new registry
// would serve each of the sessions as an empty one.
func CheckRegistry(dataDir string) error {
	folders := foldersIn(dataDir)
	evidence := cmp.Or(existing(filepath.Join(dataDir, registryMarker)), existing(filepath.Join(folders.Memory, memoryFormatFile)))
	if evidence == "" || cluster.HasFiles(folders.Registry) {
		return nil
	}
	e := errdefs.New(errdefs.Internal, "%s is missing or empty, but %s shows that the host has had a registry", folders.Registry, evidence)
	e.Hint = "bring the folder back, restore a backup, or accept the loss of all sessions by `snakepit cluster recover --yes --data-dir " + dataDir + "`" +
		"; if the host was a node of a cluster that still runs, give it the knob join instead"
	return e
}
