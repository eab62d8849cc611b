package deploy

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/snakepit-go/snakepit/internal/bundle"
)

// Environments is the folder for the Python environments of deployed pools. Bundles with the same
// requirements share one, which is removed with the last of them.
func (s *Store) Environments() string { return filepath.Join(s.dir, "environments") }

// NoteEnvironment records that a release runs in the environment dir, which is in Environments.
func (s *Store) NoteEnvironment(r Release, dir string) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(s.inBundles(r.Bundle, usesFolder), 0o700); err != nil {
		return err
	}
	return os.WriteFile(s.inBundles(r.Bundle, usesFolder, filepath.Base(dir)), nil, 0o600)
}

// prune removes all bundles but the kept ones, their environments, and the remains of broken uploads.
// The caller holds uploads.
func (s *Store) prune(kept []string) error {
	var used []string
	for _, hash := range kept {
		used = append(used, namesIn(s.inBundles(hash, usesFolder))...)
	}
	var errs []error
	for _, name := range namesIn(s.inBundles()) {
		if !slices.Contains(kept, name) {
			errs = append(errs, s.remove(name, used))
		}
	}
	return errors.Join(append(errs, removeDeadLinks(s.Environments()))...)
}

func (s *Store) remove(name string, usedEnvironments []string) error {
	// The file that Store.code looks for goes first, so that a crash leaves no bundle that seems whole.
	errs := []error{os.RemoveAll(s.inBundles(name, codeFolder, bundle.ConfigFile))}
	for _, env := range namesIn(s.inBundles(name, usesFolder)) {
		if !slices.Contains(usedEnvironments, env) {
			errs = append(errs, s.removeEnvironment(env, name))
		}
	}
	return errors.Join(append(errs, os.RemoveAll(s.inBundles(name)))...)
}

// removeEnvironment moves an environment into the folder of a bundle that is being removed. So the
// builder never finds a part of it.
func (s *Store) removeEnvironment(env, hash string) error {
	err := os.Rename(filepath.Join(s.Environments(), env), s.inBundles(hash, env))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// removeDeadLinks removes the links by which the builder found environments that are gone.
func removeDeadLinks(dir string) error {
	var errs []error
	for _, name := range namesIn(dir) {
		if _, err := os.Stat(filepath.Join(dir, name)); errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, os.Remove(filepath.Join(dir, name)))
		}
	}
	return errors.Join(errs...)
}

func namesIn(dir string) (all []string) {
	entries, _ := os.ReadDir(dir) // a folder that is missing has no entries
	for _, e := range entries {
		all = append(all, e.Name())
	}
	return all
}
