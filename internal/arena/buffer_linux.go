package arena

import (
	"crypto/rand"
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// NewBuffer copies data into a memfd that nobody can change. Processes of the same user open it
// as /proc/PID/fd/N, until the file is closed. Its name can't be guessed, and shows a worker
// that it has the file that was meant.
func NewBuffer(data []byte) (*os.File, error) {
	if dumpable, _ := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0); dumpable != 1 {
		return nil, errors.ErrUnsupported // this process's descriptors are hidden, as after setuid
	}
	return sealed("snakepit-buffer-"+rand.Text(), fixedSize|unix.F_SEAL_WRITE, func(f *os.File) error {
		_, err := f.Write(data)
		return err
	})
}
