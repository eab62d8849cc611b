package plugin

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/workerdir"
)

// workFolder is in the folder of a worker whose pool names no working folder.
const workFolder = "work"

// ownFolderOf returns the temporary folder that was made for the worker of dir to run in; empty: it runs in
// the operator's folder.
func ownFolderOf(dir string) string {
	if private := workerdir.PrivateOf(dir); private != "" {
		return private.Files()
	}
	work := filepath.Join(dir, workFolder)
	if _, err := os.Stat(work); err != nil {
		return ""
	}
	return work
}

// LookAtFolder looks at the folder that was made for the worker to run in. isLost says that the folder has
// been removed; a new folder at the same path would be of no use to the process.
func (w *worker) LookAtFolder() (hasFiles, isLost bool) {
	if w.ownFolder == "" {
		return false, false
	}
	// The last element keeps the open from waiting at a pipe that a tool has put in the folder's place.
	f, err := os.Open(w.ownFolder + string(filepath.Separator) + ".")
	if err != nil {
		return false, errors.Is(err, fs.ErrNotExist)
	}
	defer func() { _ = f.Close() }() // only read
	names, _ := f.Readdirnames(1)    // an empty folder gives io.EOF
	return len(names) > 0, false
}
