package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// stampLayout is the time in a backup's name, in UTC, so that names sort by age.
	stampLayout = "20060102T150405Z"
	extension   = ".backup"
	// retryAfter is the longest pause after a backup has failed.
	retryAfter = time.Minute
)

// Schedule writes backups to a folder, and removes the oldest: beyond Keep, and before they would fill the disk. All fields must be set.
type Schedule struct {
	Dir      string        // it's made when it isn't there
	Node     string        // stands in the names; files of other nodes are left alone
	Interval time.Duration // at least a second
	Keep     int           // at least 1
	Write    func(ctx context.Context, w io.Writer) error
	Disk     func(dir string) (free, size uint64) // of the folder's disk; zeros: unknown
	Log      hclog.Logger

	mu  sync.Mutex // guards err
	err error
}

// Run writes backups until ctx ends. The first backup is due an Interval after the newest backup in the
// folder, so restarts neither delay a backup nor push older backups out.
func (s *Schedule) Run(ctx context.Context) {
	due := time.NewTimer(s.untilFirst())
	defer due.Stop()
	for {
		select {
		case <-due.C:
		case <-ctx.Done():
			return
		}
		err := s.backUp(ctx)
		if ctx.Err() != nil {
			return
		}
		s.report(err)
		if err != nil {
			due.Reset(min(s.Interval, retryAfter))
		} else {
			due.Reset(s.Interval)
		}
	}
}

// Err says why the latest backup has failed. It returns nil if that backup was written, even as a partial one,
// or if s is nil.
func (s *Schedule) Err() error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err
}

// untilFirst returns the time until the first backup is due. It ignores backups from the future, which a
// wrong clock has left.
func (s *Schedule) untilFirst() (wait time.Duration) {
	entries, _ := os.ReadDir(s.Dir) // backUp reports what is wrong with the folder
	for _, e := range entries {
		if at, ours := s.timeOf(e.Name()); ours && time.Since(at) >= 0 {
			wait = max(wait, s.Interval-time.Since(at))
		}
	}
	return wait
}

func (s *Schedule) backUp(ctx context.Context) error {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	name := s.prefix() + time.Now().UTC().Format(stampLayout) + extension
	size, err := WriteFile(filepath.Join(s.Dir, name), func(w io.Writer) error { return s.Write(ctx, s.newRoomyWriter(w)) })
	if errors.Is(err, ErrPartial) {
		name += PartialSuffix
	} else if err != nil {
		return fmt.Errorf("backup to %s: %w", s.Dir, err)
	}
	s.Log.Info("a backup was written", "file", filepath.Join(s.Dir, name), "bytes", size)
	if err := errors.Join(s.prune(name), s.makeRoom(0, 0)); err != nil {
		s.Log.Error("old backups can't be removed", "error", err)
	}
	return nil
}

// prune removes this node's backups beyond Keep, and the files that a killed host has left unfinished. It
// never removes latest, or the newest complete backup that isn't from the future.
func (s *Schedule) prune(latest string) error {
	entries, err := os.ReadDir(s.Dir)
	kept := 1
	hasComplete := !strings.HasSuffix(latest, PartialSuffix)
	for _, e := range slices.Backward(entries) {
		name, _, isUnfinished := strings.Cut(e.Name(), unfinished)
		if _, ours := s.timeOf(name); !ours || e.Name() == latest {
			continue
		}
		isComplete := !isUnfinished && !strings.HasSuffix(name, PartialSuffix)
		isNeeded := isComplete && !hasComplete
		if isComplete && name < latest {
			hasComplete = true
		}
		if isNeeded || (!isUnfinished && kept < s.Keep) {
			kept++
			continue
		}
		err = errors.Join(err, os.Remove(filepath.Join(s.Dir, e.Name())))
	}
	return err
}

// report logs the first of several failures, and their end.
func (s *Schedule) report(err error) {
	s.mu.Lock()
	before := s.err
	s.err = err
	s.mu.Unlock()
	switch {
	case err != nil && before == nil:
		s.Log.Error("no backup was written; the host goes on trying", "backup_dir", s.Dir, "error", err)
	case err == nil && before != nil:
		s.Log.Error("backups are written again")
	}
}

// timeOf reads the time from the name of a backup of this node.
func (s *Schedule) timeOf(name string) (at time.Time, ours bool) {
	rest, begins := strings.CutPrefix(name, s.prefix())
	stamp, ends := strings.CutSuffix(strings.TrimSuffix(rest, PartialSuffix), extension)
	at, err := time.Parse(stampLayout, stamp)
	return at, begins && ends && err == nil
}

func (s *Schedule) prefix() string { return "snakepit-" + s.Node + "-" }
