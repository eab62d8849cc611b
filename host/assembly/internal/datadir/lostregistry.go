package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// CheckRegistry fails if a single host's data directory has checkpoints and no registry. A new registry
// would serve each of their sessions as an empty one.
func CheckRegistry(dataDir string) error {
	folders := foldersIn(dataDir)
	if !isEmptyFolder(folders.Registry) || isEmptyFolder(folders.Memory) {
		return nil
	}
	e := errdefs.New(errdefs.Internal, "%s is missing or empty, but %s shows that the host has had sessions", folders.Registry, folders.Memory)
	e.Hint = "bring the folder back, restore a backup, or accept the loss of all sessions by `snakepit cluster recover --yes --data-dir " + dataDir + "`"
	return e
}

func isEmptyFolder(path string) bool {
	entries, err := os.ReadDir(path)
	return len(entries) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist))
}
