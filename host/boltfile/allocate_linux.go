package boltfile

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// allocate gives a file the blocks between two offsets, and makes it that long. What is
// there stays. Some file systems can't: there the file grows by zeros.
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
