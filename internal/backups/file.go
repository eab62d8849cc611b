package backups

import (
	"cmp"
	"errors"
	"io"
	"path/filepath"

	"github.com/snakepit-go/snakepit/internal/files"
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
	var counted countingWriter
	var partial error
	options := files.Options{Temp: filepath.Join(filepath.Dir(path), filepath.Base(path)+unfinished), Unique: true, Sync: files.SyncContent}
	err = files.ReplaceFunc(options, func(w io.Writer) (string, error) {
		counted.to = w
		err := write(&counted)
		if errors.Is(err, ErrPartial) {
			partial = err
			return path + PartialSuffix, nil
		}
		return path, err
	})
	if err != nil {
		return 0, err
	}
	return counted.n, cmp.Or(files.SyncDirIfAble(filepath.Dir(path)), partial)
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
