package backups

import (
	"errors"
	"io"
	"os"
	"path/filepath"
)

// unfinished follows the name of a file while it's written.
const unfinished = ".new-"

// WriteFile writes a file that only its user can read. Afterwards the file is either whole and on
// disk, or as it was before.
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
	if err := errors.Join(write(c), f.Sync(), f.Close()); err != nil {
		return 0, err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return 0, err
	}
	return c.n, syncFolder(filepath.Dir(path))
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
