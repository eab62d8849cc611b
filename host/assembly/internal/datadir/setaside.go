package datadir

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/jobstore"
)

// SetAside lists what damage or a restore has left of earlier registries, checkpoints and jobs, by paths in the data
// directory. No host reads or removes these files, and they may be the only copy of what they hold.
func (d *Dirs) SetAside() (all []string) {
	if d.data == "" {
		return nil
	}
	for _, folder := range []string{registryFolder, memoryFolder, filepath.Dir(jobstore.File)} {
		for _, pattern := range []string{".torn*", ".old*", "/*.torn*", "/*.bad", "/*.orphaned"} {
			found, _ := fs.Glob(os.DirFS(d.data), folder+pattern) // Only a wrong pattern is an error.
			all = append(all, found...)
		}
	}
	return all
}
