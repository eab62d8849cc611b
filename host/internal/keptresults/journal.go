package keptresults

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/replicated"
)

const (
	suffix = ".results"
	// filesPerTTL is how many files are begun while one result is kept.
	filesPerTTL = 8
)

// Journal appends a store's results to files, and removes a file when all its results have expired. It
// doesn't sync: a result that is lost with the machine's power only makes its call's outcome unknown.
type Journal struct {
	dir string
	ttl time.Duration
	log hclog.Logger

	mu     sync.Mutex // guards all below, and is held while the file is written
	file   *os.File   // nil: the next result begins a file
	wrote  time.Time  // when that file was written last
	failed bool       // nothing is written until the next rotation
}

// OpenJournal adds the results in a folder to the store, and has further results written there. No
// file is open before the first result. Call [Journal.Run] next.
func (s *Store) OpenJournal(dir string, ttl time.Duration, log hclog.Logger) *Journal {
	j := &Journal{dir: dir, ttl: ttl, log: log}
	for _, path := range filesIn(dir) {
		if err := s.readFile(path); err != nil {
			log.Warn("some results can't be read: calls that repeat their ids get outcome_unknown", "file", path, "error", err)
		}
	}
	s.journal.Store(j)
	return j
}

// RemoveJournal removes the results that an earlier host has written to a folder.
func RemoveJournal(dir string) error {
	var errs []error
	for _, path := range filesIn(dir) {
		errs = append(errs, os.Remove(path))
	}
	return errors.Join(errs...)
}

func filesIn(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // the first result makes the folder, or says why it can't
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

func (s *Store) readFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(s.read(f, time.Now().UnixMilli()), f.Close())
}

// Run begins new files and removes old ones, until ctx ends. Nothing is written afterwards.
func (j *Journal) Run(ctx context.Context) {
	every := time.NewTicker(j.ttl / filesPerTTL)
	defer every.Stop()
	for {
		j.removeExpired()
		select {
		case <-every.C:
		case <-ctx.Done():
		}
		isLast := ctx.Err() != nil
		j.closeFile(isLast)
		if isLast {
			return
		}
	}
}

func (j *Journal) closeFile(isLast bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file != nil {
		_ = j.file.Close() // add has reported failed writes
		// removeExpired compares the file's time with this host's clock, and the file system may have another.
		_ = os.Chtimes(j.file.Name(), time.Time{}, j.wrote)
	}
	j.file, j.failed = nil, isLast
}

func (j *Journal) removeExpired() {
	for _, path := range filesIn(j.dir) {
		st, err := os.Stat(path)
		if err == nil && time.Since(st.ModTime()) > j.ttl {
			err = os.Remove(path)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			j.log.Warn("expired results stay on the disk", "error", err)
		}
	}
}

// add does nothing for a nil journal.
func (j *Journal) add(key replicated.ClaimKey, data []byte, keep time.Duration) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.failed {
		return
	}
	if err := j.write(frame(data, &Result{Key: key[:], KeepMs: time.Now().Add(keep).UnixMilli()})); err != nil {
		j.failed = true
		j.log.Warn("results are kept only in memory for a while, although results_on_disk is set", "for", j.ttl/filesPerTTL, "error", err)
	}
}

func (j *Journal) write(b []byte) (err error) {
	if j.file == nil {
		if err := os.MkdirAll(j.dir, 0o700); err != nil {
			return err
		}
		if j.file, err = os.CreateTemp(j.dir, "*"+suffix); err != nil {
			return err
		}
	}
	j.wrote = time.Now()
	_, err = j.file.Write(b)
	return err
}
