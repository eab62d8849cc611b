package workerdir

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// privateLink is the link in a worker's folder that leads to its private folder.
const privateLink = ".private"

// Private is a folder in the host's TMPDIR that one worker has for itself. Remove removes it with the worker's folder.
type Private string

// MakePrivate makes the private folder of the worker whose folder is dir.
func MakePrivate(dir string) (Private, error) {
	temp, err := filepath.Abs(os.TempDir())
	if err != nil {
		return "", err
	}
	p := Private(filepath.Join(temp, scratchPrefix+rand.Text()))
	// The link comes first, so that no moment of death leaves a folder that the next host can't find.
	if err := os.Symlink(string(p), filepath.Join(dir, privateLink)); err != nil {
		return "", err
	}
	if err := os.Mkdir(string(p), 0o700); err != nil {
		return "", err
	}
	return p, errors.Join(os.Mkdir(p.Files(), 0o700), os.Mkdir(p.Temp(), 0o700))
}

// PrivateOf returns the private folder of the worker whose folder is dir. It's empty if there is none.
func PrivateOf(dir string) Private {
	target, _ := os.Readlink(filepath.Join(dir, privateLink)) // most workers have none
	return Private(target)
}

// IsInPrivate reports whether a path is that of some worker's private or scratch folder, or lies in one.
func IsInPrivate(path string) bool {
	return strings.Contains(path, string(filepath.Separator)+scratchPrefix)
}

// Files is the folder in which the worker runs.
func (p Private) Files() string { return filepath.Join(string(p), "files") }

// Temp is the worker's TMPDIR.
func (p Private) Temp() string { return filepath.Join(string(p), "tmp") }

// NoteKill tells a supervised worker why the processes of its cell are about to be killed.
func (p Private) NoteKill(why error) error {
	if p == "" {
		return errors.New("the worker has no private folder")
	}
	return os.WriteFile(filepath.Join(string(p), "killed"), []byte(why.Error()), 0o600)
}
