// Package importlist is how workers tell a host that watches files which files their code comes from.
//
// A pool's list is a folder in the host's run folder. It exists only while the host watches, and
// workers then get its path in [Variable]. Before a worker reads a source file, it writes an entry:
// a file of any name whose content is the source file's absolute path. The list is on the disk
// because it must hear from a worker that fails to start and from a forkserver, which have no
// connection to the host, and because it must outlast an upgrade, as the workers do.
//
// # Concurrency
//
// All functions are safe for concurrent use, also while workers write.
package importlist

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// Variable is the environment variable in which a worker gets the folder of its pool's list.
	Variable = "SNAKEPIT_WORKER_IMPORTS"
	// MaxEntries bounds the entries of a list that count.
	MaxEntries = 10_000

	suffix  = ".snakepit-imports"
	maxPath = 4096
)

// Entry is a file that a worker has imported, or has looked for in vain.
type Entry struct {
	Path     string
	Reported time.Time // when a worker first came to the file
}

// Folder returns the path of a pool's list in a run folder.
func Folder(run, pool string) string { return filepath.Join(run, pool+suffix) }

// IsFolder reports whether a path was made by [Folder].
func IsFolder(path string) bool { return strings.HasSuffix(path, suffix) }

// All returns at most MaxEntries entries of a list, in no order.
func All(folder string) (entries []Entry, err error) {
	f, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	names, err := f.Readdirnames(MaxEntries)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for _, name := range names {
		if e, ok := Read(filepath.Join(folder, name)); ok {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// Read reads one entry. It reports false for a file that holds no absolute path, such as an entry
// that is still empty.
func Read(file string) (Entry, bool) {
	st, err := os.Lstat(file)
	if err != nil || !st.Mode().IsRegular() {
		return Entry{}, false
	}
	f, err := os.Open(file)
	if err != nil {
		return Entry{}, false
	}
	defer func() { _ = f.Close() }() // it was only read
	path, err := io.ReadAll(io.LimitReader(f, maxPath+1))
	if err != nil || len(path) > maxPath || !filepath.IsAbs(string(path)) {
		return Entry{}, false
	}
	return Entry{Path: filepath.Clean(string(path)), Reported: st.ModTime()}, true
}
