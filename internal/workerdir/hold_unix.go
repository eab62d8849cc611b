//go:build unix

package workerdir

import (
	"os"

	"github.com/snakepit-go/snakepit/internal/files"
)

// Hold keeps systemd-tmpfiles from cleaning a folder by age, with the shared lock that tmpfiles.d(5)
// describes. The lock lasts until release is called. Hold does nothing for a folder that can't be locked.
func Hold(dir string) (release func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	_ = files.TryLockShared(f)      // Refresh protects the folder too
	return func() { _ = f.Close() } // nothing was written
}
