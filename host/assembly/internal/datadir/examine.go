package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Findings are what can be known about a host's folders before its start.
type Findings struct {
	RunBase    string // the parent of the run folders
	RunError   error  // why RunBase can't be used; nil: it can
	DataFolder string // the data directory, or the nearest folder above it that exists
	Writable   bool   // whether DataFolder can be written
}

// Examine looks at the folders that a host with this data directory would use. It changes nothing.
func Examine(data string) Findings {
	f := Findings{RunBase: runBaseOf(data), DataFolder: nearestExisting(data)}
	f.Writable = writable(f.DataFolder)
	if err := checkPrivate(f.RunBase); !errors.Is(err, fs.ErrNotExist) {
		f.RunError = err
	}
	return f
}

func nearestExisting(path string) string {
	if _, err := os.Lstat(path); err == nil || filepath.Dir(path) == path {
		return path
	}
	return nearestExisting(filepath.Dir(path))
}
