package keptresults

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/snakepit-go/snakepit/internal/files"
)

const erasureFormat = 1

// erasureFile passes a store's erasures to the next process. It has no session's id.
type erasureFile struct {
	Format  int            `json:"format"`
	Entries []erasureEntry `json:"entries"`
}

type erasureEntry struct {
	erased
	erasure
}

// OpenErasures makes the store refuse the results that earlier hosts have erased, and has further erasures written to the same file,
// also if it returns an error. The file exists only until those results would have expired. Call it before the first result is added.
// ttl is for how long a new result is kept.
func (s *Store) OpenErasures(path string, ttl time.Duration) error {
	s.saving.Lock()
	defer s.saving.Unlock()
	s.erasurePath = path
	entries, err := readErasures(path)
	if len(entries) == 0 {
		return err
	}
	s.erasing.Lock()
	for _, e := range entries {
		// Under a shorter ttl, the results of a new session with the same id would seem to have ended before the erasure.
		if latest := e.At.Add(ttl); e.Run == 0 && e.Until.After(latest) {
			e.Until = latest
		}
		s.erased[e.erased] = e.erasure
	}
	s.erasing.Unlock()
	s.sweepErasuresAt(lastExpiry(entries))
	return nil
}

func readErasures(path string) ([]erasureEntry, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var file erasureFile
	if err := json.Unmarshal(content, &file); err != nil {
		return nil, fmt.Errorf("read %s: %w", path, err)
	}
	if file.Format != erasureFormat {
		return nil, fmt.Errorf("%s has format %d, and this version reads format %d", path, file.Format, erasureFormat)
	}
	return file.Entries, nil
}

// saveErasures forgets the erasures that have expired. The others are durable on return, if the store has a file for them.
func (s *Store) saveErasures() error {
	s.saving.Lock()
	defer s.saving.Unlock()
	entries := s.pruneErasures()
	if s.erasurePath == "" {
		return nil
	}
	if len(entries) == 0 {
		return os.RemoveAll(s.erasurePath)
	}
	s.sweepErasuresAt(lastExpiry(entries))
	content, err := json.Marshal(erasureFile{Format: erasureFormat, Entries: entries})
	if err != nil {
		return err
	}
	return files.Replace(s.erasurePath, content, files.Options{})
}

func (s *Store) pruneErasures() (left []erasureEntry) {
	s.erasing.Lock()
	defer s.erasing.Unlock()
	for what, when := range s.erased {
		if time.Since(when.Until) >= copyWait {
			delete(s.erased, what)
			continue
		}
		left = append(left, erasureEntry{what, when})
	}
	return left
}

func lastExpiry(entries []erasureEntry) (last time.Time) {
	for _, e := range entries {
		if e.Until.After(last) {
			last = e.Until
		}
	}
	return last.Add(copyWait)
}

func (s *Store) sweepErasuresAt(at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sweep != nil {
		s.sweep.Stop()
	}
	if !s.stopped { // Otherwise the file belongs to the next process.
		s.sweep = time.AfterFunc(time.Until(at), func() { _ = s.saveErasures() }) // The next start tries again.
	}
}
