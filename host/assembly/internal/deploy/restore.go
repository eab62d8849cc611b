package deploy

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// BuildAfresh undoes what tools have written to a release's folder, and then builds as [Store.Build] does.
func (s *Store) BuildAfresh(r Release, build func() error) error {
	if err := s.restore(r); err != nil {
		return diskError(err)
	}
	return s.runBuild(r, build)
}

// Build puts missing code back, and calls build. The files that build adds to the release's folder or changes
// there are never undone: an editable package needs them, and its environment isn't built again.
func (s *Store) Build(r Release, build func() error) error {
	if err := s.restoreMissing(r); err != nil {
		return err
	}
	return s.runBuild(r, build)
}

func (s *Store) runBuild(r Release, build func() error) error {
	before := stampsIn(r.Dir)
	buildErr := build() // If it fails, it may still have built the environments of some pools.
	return cmp.Or(buildErr, diskError(s.noteBuilt(r, before)))
}

// restoreMissing puts back the code that a release's folder lacks.
func (s *Store) restoreMissing(r Release) error {
	return diskError(s.withArchive(r, func(archive io.ReadSeeker, dir string, _ []string) error {
		return bundle.RestoreMissing(archive, dir)
	}))
}

func (s *Store) restore(r Release) error { return s.withArchive(r, bundle.Restore) }

// withArchive passes do a release's intact archive, its folder, and the paths that builds have written.
func (s *Store) withArchive(r Release, do func(archive io.ReadSeeker, dir string, built []string) error) error {
	s.installing.Lock()
	defer s.installing.Unlock()
	archive, err := s.openIntact(r.Bundle)
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }() // it was only read
	built, err := s.builtPaths(r)
	if err != nil {
		return err
	}
	return do(archive, s.inBundles(r.Bundle, codeFolder), built)
}

// openIntact opens an archive that still has its hash.
func (s *Store) openIntact(hash string) (*os.File, error) {
	archive, err := s.openArchive(hash)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, archive); err != nil || hex.EncodeToString(sum.Sum(nil)) != hash {
		_ = archive.Close() // it was only read
		return nil, errdefs.New(errdefs.StartFailed, "this node's copy of bundle %s is damaged", bundle.Short(hash))
	}
	return archive, nil
}

// canRestore reports whether the store has a bundle's folder, and an intact archive to compare it with.
func (s *Store) canRestore(hash string) bool {
	archive, err := s.openIntact(hash)
	return err == nil && archive.Close() == nil && s.code(hash) != ""
}

func (s *Store) builtPaths(r Release) ([]string, error) {
	text, err := os.ReadFile(s.inBundles(r.Bundle, builtFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return strings.Split(string(text), "\x00"), err
}

func (s *Store) noteBuilt(r Release, before map[string]stamp) error {
	paths, err := s.builtPaths(r)
	if err != nil {
		return err
	}
	for path, now := range stampsIn(r.Dir) {
		if was, existed := before[path]; !existed || was != now {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return writeDurably(s.inBundles(r.Bundle, builtFile), []byte(strings.Join(slices.Compact(paths), "\x00")))
}

// stamp changes when a file is written. A folder's is zero.
type stamp struct{ size, modified int64 }

// stampsIn leaves out what can't be read.
func stampsIn(dir string) map[string]stamp {
	all := map[string]stamp{}
	_ = filepath.Walk(dir, func(path string, st fs.FileInfo, _ error) error {
		switch name := strings.TrimPrefix(path, dir); {
		case st == nil:
		case !st.IsDir():
			all[name] = stamp{st.Size(), st.ModTime().UnixNano()}
		case st.Name() == "__pycache__": // It may later get the bytecode of a changed file.
			return fs.SkipDir
		default:
			all[name] = stamp{}
		}
		return nil
	})
	return all
}
