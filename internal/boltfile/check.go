package boltfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"
)

// ErrTorn says that a file is damaged, so that bbolt must not open it.
var ErrTorn = errors.New("the file is torn")

// ErrLocked says that another process, or another part of this process, has the file open.
var ErrLocked = errors.New("the file is in use by a live process")

// lockWait is how long Check waits for a writer that is about to close the file.
const lockWait = time.Second

// Check reports whether bbolt can open, read and write the file at path without harm.
// It returns nil for a file that is sound, empty or missing, and an error that wraps
// [ErrTorn] for a damaged one. It reads every page that is in use, and changes nothing.
// If another process has the file open for writing, it blocks for at most a second and
// returns [ErrLocked]. Several Checks may run at once.
func Check(path string) error {
	f, err := openRegular(path, os.O_RDONLY)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer release(f) //nolint:errcheck // nothing was written
	return verifyShared(f)
}

func verifyShared(f *os.File) error {
	err := lock(f, shared, lockWait)
	if err == nil {
		err = verify(f)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", f.Name(), err)
	}
	return nil
}

// openRegular opens a regular file. It refuses others: opening a pipe would block.
func openRegular(path string, flag int) (*os.File, error) {
	switch st, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist) && flag&os.O_CREATE != 0:
	case err != nil:
		return nil, err
	case !st.Mode().IsRegular():
		return nil, fmt.Errorf("%s: not a file but a %s", path, kindOf(st.Mode()))
	}
	return os.OpenFile(path, flag, 0o600)
}

func kindOf(m fs.FileMode) string {
	switch {
	case m.IsDir():
		return "folder"
	case m&fs.ModeNamedPipe != 0:
		return "pipe"
	case m&fs.ModeSocket != 0:
		return "socket"
	default:
		return "device"
	}
}
