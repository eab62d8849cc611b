package boltfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// allocate reserves a file's blocks between two offsets, and extends the file to the offset to. The file's
// content stays. On a file system without fallocate, zeros are appended instead.
func allocate(file *os.File, from, to int64) error {
	for {
		err := unix.Fallocate(int(file.Fd()), 0, from, to-from)
		switch {
		case errors.Is(err, unix.EINTR):
		case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS):
			return fill(file, to)
		case err != nil:
			return &os.PathError{Op: "fallocate", Path: file.Name(), Err: err}
		default:
			return nil
		}
	}
}
