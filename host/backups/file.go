package backups

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
)

const (
	// unfinished follows the name of a file while it's written.
	unfinished = ".new-"
	// PartialSuffix follows the name of a backup whose write has returned [ErrPartial].
	PartialSuffix = ".partial"
)

// ErrPartial is the error of a write whose backup can be restored, but lacks a part of what it was to include.
var ErrPartial = errors.New("the backup is partial")

// WriteFile writes a file that only its user can read. Afterwards the file is either whole and on
// disk, or as it was before. If write returns [ErrPartial], so does WriteFile, and the backup is in
// the file path + [PartialSuffix].
func WriteFile(path string, write func(io.Writer) error) (size int64, err error) {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+unfinished+"*")
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name()) // if the file stays, its name shows that it's unfinished
		}
	}()
	c := &countingWriter{to: f}
	var partial error
	writeErr := write(c)
	if errors.Is(writeErr, ErrPartial) {
		partial, writeErr = writeErr, nil
		path += PartialSuffix
	}
	if err := errors.Join(writeErr, f.Sync(), f.Close()); err != nil {
		return 0, err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return 0, err
	}
	return c.n, cmp.Or(syncFolder(filepath.Dir(path)), partial)
}

// countingWriter counts what is written.
type countingWriter struct {
	to io.Writer
	n  int64
}

// Write implements io.Writer.
func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.to.Write(b)
	c.n += int64(n)
	return n, err
}

// syncFolder makes a new name in a folder durable.
func syncFolder(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	_ = d.Sync() // some systems can't sync a folder; the file itself is on disk
	return d.Close()
}
