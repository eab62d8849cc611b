package node

import (
	"os"

	"github.com/snakepit-go/snakepit/cluster/link"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// certificateLock shows other hosts of this machine that a folder of certificates is in
// use. Every node holds a shared lock. Replacing another node's certificate needs the exclusive
// lock: if that node is only stopped, it gets a new certificate at its next start. The lock is nil
// for a folder that can't be locked, as on some network file systems.
type certificateLock struct{ file *os.File }

// lockCertificates locks a folder of certificates. Errors: exists when another node uses
// the folder.
func lockCertificates(dir string, lock func(*os.File) error) (*certificateLock, error) {
	f, err := files.OpenFolder(dir)
	if err != nil {
		return nil, nil //nolint:nilerr,nilnil // link reports what's wrong with the folder when it reads it
	}
	switch err := lock(f); {
	case err == nil:
		return &certificateLock{f}, nil
	case !files.IsLockHeld(err):
		_ = f.Close()   // nothing was written
		return nil, nil //nolint:nilnil // this file system has no locks
	}
	_ = f.Close() // nothing was written
	e := errdefs.New(errdefs.Exists, "another node that runs on this machine uses the certificates in %s", dir)
	e.Hint = "give each node a folder of its own: --tls-dir DIR. It gets its certificate for a --join-token"
	return nil, e
}

// release may be called more than once, and on nil.
func (l *certificateLock) release() {
	if l != nil && l.file != nil {
		_ = files.ReleaseLock(l.file) // the end of the process unlocks it too
		l.file = nil
	}
}

// replaceForeign runs obtain. If the folder has another node's certificate, which obtain
// replaces, no other host may use the folder meanwhile.
func replaceForeign(dir, id string, obtain func() error) error {
	if !link.NamesAnother(dir, id) {
		return obtain()
	}
	exclusive, err := lockCertificates(dir, files.TryLock)
	if err != nil {
		return err
	}
	defer exclusive.release()
	return obtain()
}
