package crashes

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// Erase removes the reports that list a call of one of some sessions, and those that can't be decoded.
func Erase(dir string, sessions []string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if stays := eraseReport(filepath.Join(dir, e.Name()), sessions); !errors.Is(stays, fs.ErrNotExist) { // It may be pruned by now.
			err = errors.Join(err, stays)
		}
	}
	return err
}

func eraseReport(path string, sessions []string) error {
	r, err := readReport(path)
	if _, isUnread := errors.AsType[*fs.PathError](err); isUnread {
		return err
	}
	if err == nil && !slices.ContainsFunc(r.Calls, func(c Call) bool { return slices.Contains(sessions, c.Session) }) {
		return nil
	}
	return os.Remove(path)
}
