package access

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

// stamp tells whether a file or a folder has changed since it was read.
type stamp struct {
	info fs.FileInfo // nil: it's missing, or can't be examined
	// settled says that any later change shows. File times are coarse, so two changes in quick
	// succession can have the same time.
	settled bool
}

func stampOf(path string) stamp {
	now := time.Now()
	info, err := os.Stat(path)
	if err != nil {
		return stamp{settled: errors.Is(err, fs.ErrNotExist)}
	}
	resolution := 20 * time.Millisecond
	if info.ModTime().Nanosecond() == 0 {
		resolution = 2 * time.Second
	}
	return stamp{info: info, settled: now.Sub(info.ModTime()) > resolution}
}

// matches reports whether nothing has changed between s and a later stamp.
func (s stamp) matches(later stamp) bool {
	a, b := s.info, later.info
	switch {
	case !s.settled || !later.settled:
		return false
	case a == nil || b == nil:
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() && a.Mode() == b.Mode()
}

// reading is what a folder held at one time. It isn't changed once it's made.
type reading struct {
	folder stamp
	files  map[string]tokenFile // by the file's name
	err    error                // of the folder, or of each file that is wrong
}

type tokenFile struct {
	token Token
	stamp stamp
	// unreadable says that token is from an earlier reading, because the system has refused this
	// one. The file may well be unchanged, as when the process has no free descriptor.
	unreadable bool
}

// again reads the folder anew. It opens only the files that have changed since r.
func (r *reading) again(dir string) *reading {
	next := &reading{folder: stampOf(dir), files: make(map[string]tokenFile, len(r.files))}
	entries, err := os.ReadDir(dir)
	if isRefusal(err) {
		next.err = err
		for name, old := range r.files {
			next.files[name] = tokenFile{token: old.token, unreadable: true}
		}
		return next
	}
	var wrong []error
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".json" {
			wrong = append(wrong, next.add(filepath.Join(dir, e.Name()), r))
		}
	}
	next.err = errors.Join(wrong...)
	return next
}

func (r *reading) add(path string, before *reading) error {
	name, now := filepath.Base(path), stampOf(path)
	old, known := before.files[name]
	if old.stamp.matches(now) {
		r.files[name] = old
		return nil
	}
	t, err := read(path)
	if err == nil {
		r.files[name] = tokenFile{token: t, stamp: now}
		return nil
	}
	if _, gone := os.Lstat(path); errors.Is(gone, fs.ErrNotExist) {
		return nil // It was removed after the folder was listed.
	}
	if known && isRefusal(err) {
		r.files[name] = tokenFile{token: old.token, unreadable: true}
	}
	if isRefusal(err) {
		return fmt.Errorf("%s: %w", path, err)
	}
	return fmt.Errorf("%s: %w; this host refuses that token: repair the file, or run `snakepit token revoke %s` and create the token again",
		path, err, strings.TrimSuffix(name, ".json"))
}

// isRefusal reports whether the system couldn't read a path that may exist.
func isRefusal(err error) bool {
	var ofSystem *fs.PathError
	return errors.As(err, &ofSystem) && !errors.Is(err, fs.ErrNotExist)
}

// equal reports whether two readings have the same tokens and faults.
func (r *reading) equal(other *reading) bool {
	return fmt.Sprint(r.err) == fmt.Sprint(other.err) && maps.EqualFunc(r.files, other.files, func(a, b tokenFile) bool {
		return a.stamp.matches(b.stamp) || (a.unreadable == b.unreadable && reflect.DeepEqual(a.token, b.token))
	})
}

// tokens returns the tokens in the order of their files' names.
func (r *reading) tokens() (readable, unreadable []Token) {
	for _, name := range slices.Sorted(maps.Keys(r.files)) {
		if f := r.files[name]; f.unreadable {
			unreadable = append(unreadable, f.token)
		} else {
			readable = append(readable, f.token)
		}
	}
	return readable, unreadable
}
