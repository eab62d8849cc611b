package adaptercode

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const (
	// ImportListVariable is the environment variable in which a worker gets the folder of its pool's list.
	ImportListVariable = "SNAKEPIT_WORKER_IMPORTS"
	// MaxImports bounds the entries of a list that count.
	MaxImports = 10_000

	suffix  = ".snakepit-imports"
	maxPath = 4096
)

// Import is a file that a worker has imported, or has looked for in vain.
type Import struct {
	Path     string
	Reported time.Time // when a worker first came to the file
}

// ImportList returns the path of a pool's list in a run folder.
func ImportList(run, pool string) string { return filepath.Join(run, pool+suffix) }

// IsImportList reports whether a path was made by [ImportList].
func IsImportList(path string) bool { return strings.HasSuffix(path, suffix) }

// AllImports returns at most MaxEntries entries of a list, in no order.
func AllImports(folder string) (entries []Import, err error) {
	f, err := os.Open(folder)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	names, err := f.Readdirnames(MaxImports)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for _, name := range names {
		if e, ok := ReadImport(filepath.Join(folder, name)); ok {
			entries = append(entries, e)
		}
	}
	return entries, nil
}

// ReadImport reads one entry. It reports false for a file that holds no absolute path, such as an entry
// that is still empty.
func ReadImport(file string) (Import, bool) {
	st, err := os.Lstat(file)
	if err != nil || !st.Mode().IsRegular() {
		return Import{}, false
	}
	f, err := os.Open(file)
	if err != nil {
		return Import{}, false
	}
	defer func() { _ = f.Close() }() // it was only read
	path, err := io.ReadAll(io.LimitReader(f, maxPath+1))
	if err != nil || len(path) > maxPath || !filepath.IsAbs(string(path)) {
		return Import{}, false
	}
	return Import{Path: filepath.Clean(string(path)), Reported: st.ModTime()}, true
}
