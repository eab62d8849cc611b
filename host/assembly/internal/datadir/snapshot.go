package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// snapshotPrefix begins the name of the folder in which a [Snapshot] is written.
const snapshotPrefix = ".snapshot-"

// Snapshot is a temporary file on the data directory's disk, open for reading.
type Snapshot struct {
	*os.File

	Size   int64
	folder string
}

// OpenSnapshot lets write make a new file at a path, and opens that file; nil: write has made none. The file has no
// name from then on, so a crash leaves nothing of it. After a crash during write, the next [Open] removes the file.
func (d *Dirs) OpenSnapshot(write func(path string) (written bool, err error)) (*Snapshot, error) {
	folder, err := os.MkdirTemp(d.data, snapshotPrefix)
	if err != nil {
		return nil, dirError(d.data, err)
	}
	defer os.RemoveAll(folder) //nolint:errcheck // Windows keeps an open file, which Close then removes
	path := filepath.Join(folder, "snapshot")
	if written, err := write(path); err != nil || !written {
		return nil, err
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return &Snapshot{File: f, Size: info.Size(), folder: folder}, nil
}

// Close frees the file's room on the disk.
func (s *Snapshot) Close() error { return errors.Join(s.File.Close(), os.RemoveAll(s.folder)) }

// removeUnfinished removes what a killed backup or restore has left. It needs the data directory's lock.
func (d *Dirs) removeUnfinished() {
	entries, _ := os.ReadDir(d.data) // The next start tries again, also after the error of a removal.
	for _, e := range entries {
		if e.Name() == stagingFolder || strings.HasPrefix(e.Name(), snapshotPrefix) {
			_ = os.RemoveAll(filepath.Join(d.data, e.Name()))
		}
	}
}
