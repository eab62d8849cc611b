package workerdir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// scratchPrefix begins the name of the folder that a worker makes in its TMPDIR. A link to a
// folder of another name isn't followed.
const scratchPrefix = "snakepit-scratch-"

// ScratchLink is where the worker with this folder links to its scratch folders.
func ScratchLink(dir string) string { return filepath.Join(dir, ".scratch") }

// Remove removes a worker's folder and its scratch folders.
func Remove(dir string) error {
	if dir == "" {
		return nil
	}
	return errors.Join(removeScratch(dir), removeTree(dir))
}

// RemoveRun removes a host's run folder, and the scratch folders of all workers in it.
func RemoveRun(run string) error {
	entries, _ := os.ReadDir(run) // removeTree reports a folder that can't be read
	var errs []error
	for _, entry := range entries {
		if entry.IsDir() {
			errs = append(errs, removeScratch(filepath.Join(run, entry.Name())))
		}
	}
	return errors.Join(append(errs, removeTree(run))...)
}

func removeScratch(dir string) error {
	return errors.Join(removeLinked(ScratchLink(dir)), removeLinked(filepath.Join(dir, privateLink)))
}

func removeLinked(link string) error {
	if target := linkedBy(link); target != "" {
		return removeTree(target)
	}
	return nil
}

// linkedBy returns the scratch or private folder to which a link leads; empty: there is none.
func linkedBy(link string) string {
	target, _ := os.Readlink(link) // most workers have none
	if !filepath.IsAbs(target) || !strings.HasPrefix(filepath.Base(target), scratchPrefix) {
		return ""
	}
	return target
}
