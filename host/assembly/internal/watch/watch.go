package watch

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/fsnotify/fsnotify"

	"github.com/snakepit-go/snakepit/internal/adaptercode"
	"github.com/snakepit-go/snakepit/internal/pack"
)

const (
	// quiet is how long no file may change until a change is complete.
	quiet = 300 * time.Millisecond
	// atMost bounds the wait for that.
	atMost = 5 * time.Second
	// maxFolders bounds the source folders of one watcher.
	maxFolders = 1000
)

// Watcher watches the source folders of an adapter.
type Watcher struct {
	roots  []string
	notify *fsnotify.Watcher

	// All paths are real ones, without symbolic links before their last part.
	sources map[string]bool        // folders whose Python files count
	alone   map[string]bool        // links, and the files behind them: each counts, but not its neighbours
	watched map[string]fs.FileInfo // the folders of both, and those of imports

	imports       imports
	sourceChanged bool // an event has counted since Run last looked
}

// New watches the Python files and pyproject.toml of each root. For a folder it also
// watches the packages in it, however deep. For a file it watches the folder with the
// file, but a pack alone. Symbolic links on the way to them are watched as well. A root that is a folder of
// package adaptercode stands for the files in that list, wherever they are. New fails if a root
// doesn't exist, or the system has no watches left.
func New(roots []string) (*Watcher, error) {
	notify, err := fsnotify.NewWatcher()
	if err != nil {
		return nil, err
	}
	w := &Watcher{roots: slices.Clone(roots), notify: notify}
	if i := slices.IndexFunc(roots, adaptercode.IsImportList); i >= 0 {
		w.imports = imports{list: filepath.Clean(roots[i]), contents: map[string]digest{}}
		w.roots = slices.Delete(w.roots, i, i+1)
	}
	if err := w.scan(); err != nil {
		return nil, errors.Join(err, notify.Close())
	}
	w.imports.edited = false // As for the roots, what was saved before New is no change.
	return w, nil
}

// scan watches all folders, also those that are new, and no others any more: a link may lead
// elsewhere by now. If it fails, the earlier ones stay watched as well.
func (w *Watcher) scan() error {
	w.dropReplaced()
	before := w.notify.WatchList()
	w.sources, w.alone, w.watched = map[string]bool{}, map[string]bool{}, map[string]fs.FileInfo{}
	w.scanImports()
	for _, root := range w.roots {
		if err := w.addRoot(root); err != nil {
			return err
		}
	}
	for _, folder := range before {
		if w.watched[folder] == nil {
			_ = w.notify.Remove(folder) // it may be gone, and its watch with it
		}
	}
	return nil
}

func (w *Watcher) addRoot(root string) error {
	st, err := os.Stat(root)
	if err != nil {
		return err
	}
	if st.IsDir() {
		return w.add(root)
	}
	if !strings.HasSuffix(root, pack.Extension) {
		return w.add(filepath.Dir(root))
	}
	file, err := w.follow(root)
	if err == nil {
		w.notice(file)
	}
	return err
}

// add watches a folder and the packages in it. A package that is removed meanwhile is
// no error.
func (w *Watcher) add(folder string) error {
	folder, err := w.follow(folder)
	if err != nil || w.sources[folder] {
		return err
	}
	if len(w.sources) >= maxFolders {
		return errors.New("more folders than can be watched: " + folder)
	}
	if err := w.startWatch(folder); err != nil {
		return err
	}
	w.sources[folder] = true
	entries, err := os.ReadDir(folder)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := w.addEntry(filepath.Join(folder, e.Name()), e); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// addEntry watches a package, and what a source file is a link to.
func (w *Watcher) addEntry(path string, e fs.DirEntry) error {
	isLink := e.Type()&fs.ModeSymlink != 0
	switch {
	case (e.IsDir() || isLink) && isPackage(path):
		return w.add(path)
	case isLink && isSource(path):
		file, err := w.follow(path)
		if err != nil {
			return err
		}
		w.notice(file)
	}
	return nil
}

// isPackage reports whether a folder is a Python package. Environments, caches and
// other folders beside the code aren't.
func isPackage(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, "__init__.py"))
	return err == nil
}

// Run calls changed after each complete change, until ctx ends. Changes during that
// call lead to another one. blind, if it isn't nil, says why some files can't be
// watched. Run closes the watcher.
func (w *Watcher) Run(ctx context.Context, changed func(ctx context.Context, blind error)) error {
	for w.await(ctx) {
		blind := w.scan() // There may be new packages, and imported files with a new content.
		if w.sourceChanged || w.imports.edited {
			w.sourceChanged = false
			w.imports.edited = false
			changed(ctx, errors.Join(blind, w.imports.blind))
		}
	}
	return w.notify.Close()
}

// await blocks until what may be a change is complete. It returns false if ctx ends before.
func (w *Watcher) await(ctx context.Context) bool {
	var settled, late <-chan time.Time // nil: nothing has changed yet
	check := time.NewTicker(checkEvery)
	defer check.Stop()
	for {
		select {
		case e := <-w.notify.Events:
			if w.counts(e) {
				w.sourceChanged = true
			} else if !w.touchesImports(e) {
				continue
			}
		case <-w.notify.Errors: // events were lost, and any file may have changed
			w.sourceChanged = true
		case <-check.C:
			if !w.dropReplaced() {
				continue
			}
		case <-settled:
			return true
		case <-late:
			return true
		case <-ctx.Done():
			return false
		}
		settled = time.After(quiet)
		if late == nil {
			late = time.After(atMost)
		}
	}
}

// counts reports whether an event can change what a worker runs.
func (w *Watcher) counts(e fsnotify.Event) bool {
	if e.Op == fsnotify.Chmod {
		return false
	}
	if w.alone[e.Name] {
		return true
	}
	return w.sources[filepath.Dir(e.Name)] && (isSource(e.Name) || e.Has(fsnotify.Create) && isPackage(e.Name))
}

func isSource(path string) bool {
	name := filepath.Base(path)
	return strings.HasSuffix(name, ".py") && !strings.HasPrefix(name, ".") || name == "pyproject.toml"
}
