package watch

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
)

// maxCompared bounds the bytes of an imported file that are compared.
const maxCompared = 16 << 20

// imports are the files that workers have listed. Only a new content of such a file is a change,
// and its removal is none: libraries generate modules at each start and remove them at the end,
// so each reload would cause the next.
type imports struct {
	list     string            // the folder of the list; empty: there is none
	contents map[string]digest // by listed path: what the file last held
	near     map[string]bool   // real paths at which an event can mean a new content
	edited   bool              // a content has changed since Run last looked
	blind    error             // why a listed file isn't watched
}

// digest stands for a file's content. The zero value stands for a file that has never existed.
type digest [sha256.Size]byte

// scanImports watches all listed files anew, and compares their contents.
func (w *Watcher) scanImports() {
	in := &w.imports
	if in.list == "" {
		return
	}
	in.near = map[string]bool{}
	in.blind = nil
	w.watchFolder(in.list)
	for path, before := range in.contents {
		w.watchImport(path)
		if now, exists := digestOf(path); exists && now != before {
			in.contents[path] = now
			in.edited = true
		}
	}
	entries, err := adaptercode.AllImports(in.list)
	if err != nil {
		in.blind = err
	}
	for _, e := range entries {
		w.addImport(e)
	}
	if len(in.contents) >= adaptercode.MaxImports {
		in.blind = fmt.Errorf("only %d imported files are watched", adaptercode.MaxImports)
	}
}

// touchesImports takes in an event of the list. It reports whether an event can mean that a listed
// file has a new content.
func (w *Watcher) touchesImports(e fsnotify.Event) bool {
	in := &w.imports
	if in.list == "" || e.Op == fsnotify.Chmod {
		return false
	}
	if filepath.Dir(e.Name) != in.list {
		return in.near[e.Name]
	}
	if entry, ok := adaptercode.ReadImport(e.Name); ok {
		w.addImport(entry)
	}
	return in.edited
}

// addImport watches a listed file, unless it's known. The file counts as edited if it was saved
// between the worker's import and now.
func (w *Watcher) addImport(e adaptercode.Import) {
	in := &w.imports
	if _, known := in.contents[e.Path]; known || len(in.contents) >= adaptercode.MaxImports {
		return
	}
	w.watchImport(e.Path)
	in.contents[e.Path], _ = digestOf(e.Path)
	if st, err := os.Stat(e.Path); err == nil && st.ModTime().After(e.Reported) && !st.ModTime().After(time.Now()) {
		in.edited = true
	}
}

// watchImport watches the folder of a listed file. If the file or its folder is missing, it watches
// the nearest folder above that exists.
func (w *Watcher) watchImport(path string) {
	target, err := w.follow(path)
	for errors.Is(err, fs.ErrNotExist) && path != filepath.Dir(path) {
		missing := filepath.Base(path)
		path = filepath.Dir(path)
		target, err = w.follow(path)
		target = filepath.Join(target, missing)
	}
	if err != nil {
		return // Python can't read the file either, as for a path inside a zip file.
	}
	folder := filepath.Dir(target)
	w.imports.near[target] = true
	w.imports.near[folder] = true
	w.watchFolder(folder)
}

func (w *Watcher) watchFolder(folder string) {
	if w.watched[folder] != nil {
		return
	}
	if len(w.watched) >= maxFolders {
		w.imports.blind = errors.New("more folders than can be watched: " + folder)
		return
	}
	if err := w.startWatch(folder); err != nil {
		w.imports.blind = fmt.Errorf("watch %s: %w", folder, err)
	}
}

// digestOf reads a file. All folders have the same digest: a package that was missing has come.
func digestOf(path string) (_ digest, exists bool) {
	st, err := os.Stat(path)
	if err != nil {
		return digest{}, false
	}
	if !st.Mode().IsRegular() {
		return digest{1}, true
	}
	f, err := os.Open(path)
	if err != nil {
		return digest{}, false
	}
	defer func() { _ = f.Close() }() // it was only read
	hash := sha256.New()
	if _, err := io.Copy(hash, io.LimitReader(f, maxCompared)); err != nil {
		return digest{}, false
	}
	return digest(hash.Sum(nil)), true
}
