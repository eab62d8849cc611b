package packer

import (
	"context"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/envbuilder"
	"github.com/snakepit-go/snakepit/internal/output"
)

// addOwnMetadata adds what importlib.metadata reads of the project itself. The
// environment in dir lacks that, since it doesn't have the project installed.
func (d *draft) addOwnMetadata(ctx context.Context, dir string) error {
	spec := d.source.spec
	if spec.Project == "" {
		return nil
	}
	builder := envbuilder.Builder{Python: spec.Python, Dir: spec.Dir, Progress: output.LogWriter{W: d.Progress}}
	own, err := builder.OwnMetadata(ctx, spec.Project, dir, d.scratch)
	if err != nil {
		return err
	}
	if own.Warning != "" {
		d.warnf("%s", own.Warning)
	}
	var added []string
	for _, name := range own.Files {
		if ofThisMachine.MatchString(name) {
			continue
		}
		if err := d.entries.Add(name, filepath.Join(own.Dir, name)); err != nil {
			return err
		}
		added = append(added, name)
	}
	return d.detachAll(added, own.Dir)
}
