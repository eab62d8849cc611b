package calllog

import (
	"errors"
	"io"
	"io/fs"
	"os"

	"github.com/snakepit-go/snakepit/internal/files"
)

// file is the log's file. With an empty path it stores nothing.
type file struct{ path string }

func (f file) temp() string { return f.path + ".new" }

// read returns nothing for a missing file. hasLeftover says that a crash has interrupted replace.
func (f file) read() (frames []byte, hasLeftover bool, _ error) {
	if f.path == "" {
		return nil, false, nil
	}
	_, err := os.Lstat(f.temp())
	hasLeftover = err == nil
	opened, err := os.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, hasLeftover, nil
	}
	if err != nil {
		return nil, hasLeftover, err
	}
	frames, err = io.ReadAll(io.LimitReader(opened, maxBytes+1))
	return frames, hasLeftover, errors.Join(err, opened.Close())
}

// extend doesn't sync, so that the record doesn't delay the writes that calls wait for. It fails for a missing file,
// which the log then writes whole.
func (f file) extend(frames []byte) error {
	if f.path == "" || len(frames) == 0 {
		return nil
	}
	opened, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = opened.Write(frames)
	return errors.Join(err, opened.Close())
}

// replace is durable when it returns.
func (f file) replace(frames []byte) error {
	if f.path == "" {
		return nil
	}
	return files.Replace(f.path, frames, files.Options{Temp: f.temp()})
}
