package deploy

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/names"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// The folder of a bundle has these.
const (
	archiveFile = "bundle.tar"
	codeFolder  = "code"
	builtFile   = "built-paths" // the paths in codeFolder that builds have written, separated by NUL
	usesFolder  = "uses"        // an empty file for each environment that the bundle's pools run in
)

// Store is the folder deploy in a node's data directory. The first bundle creates it.
type Store struct {
	dir string

	uploads    sync.RWMutex // read-locked from an upload's first byte until the record names its bundle
	installing sync.Mutex   // held while a complete bundle is moved to its place, or its files are restored
}

// NewStore returns the store of a data directory. It touches no file.
func NewStore(dataDir string) *Store { return &Store{dir: filepath.Join(dataDir, "deploy")} }

func (s *Store) inBundles(parts ...string) string {
	return filepath.Join(s.dir, "bundles", filepath.Join(parts...))
}

// code returns the folder with a bundle's files; empty: the store lacks the bundle.
func (s *Store) code(hash string) string {
	if !bundle.IsHash(hash) {
		return ""
	}
	if _, err := os.Stat(s.inBundles(hash, codeFolder, bundle.ConfigFile)); err != nil {
		return ""
	}
	return s.inBundles(hash, codeFolder)
}

func (s *Store) openArchive(hash string) (*os.File, error) {
	if err := checkHash(hash); err != nil {
		return nil, err
	}
	file, err := os.Open(s.inBundles(hash, archiveFile))
	if err != nil {
		return nil, errdefs.New(errdefs.InvalidArguments, "the node lacks the bundle")
	}
	return file, nil
}

func checkHash(hash string) error {
	if !bundle.IsHash(hash) {
		return errdefs.New(errdefs.InvalidArguments, "%q isn't the SHA-256 of a bundle, in lower-case hex", names.Cut(hash))
	}
	return nil
}

// add checks a bundle, unpacks it, and stores it whole or not at all.
func (s *Store) add(hash string, archive io.Reader) error {
	return s.addIf(hash, archive, func(string) error { return nil })
}

// addIf is add, unless accept fails. accept gets a folder with the bundle's files, in which no tool has run.
func (s *Store) addIf(hash string, archive io.Reader, accept func(dir string) error) error {
	if err := checkHash(hash); err != nil {
		return err
	}
	if err := os.MkdirAll(s.inBundles(), 0o700); err != nil {
		return diskError(err)
	}
	fresh, err := os.MkdirTemp(s.inBundles(), "new-")
	if err != nil {
		return diskError(err)
	}
	defer func() { _ = os.RemoveAll(fresh) }() // prune removes what is left
	if err := receive(fresh, hash, archive); err != nil {
		return diskError(err)
	}
	if err := accept(filepath.Join(fresh, codeFolder)); err != nil {
		return err
	}
	return diskError(s.install(fresh, hash))
}

func receive(dir, hash string, archive io.Reader) error {
	file, err := os.Create(filepath.Join(dir, archiveFile))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // Sync has reported the errors of writes
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(file, sum), io.LimitReader(archive, bundle.MaxArchive+1))
	switch {
	case err != nil:
		return err
	case size > bundle.MaxArchive:
		return errdefs.New(errdefs.PayloadTooLarge, "the bundle is larger than %d MiB", bundle.MaxSize>>20)
	case hex.EncodeToString(sum.Sum(nil)) != hash:
		return errdefs.New(errdefs.InvalidArguments, "the bundle doesn't have the hash %s: it's damaged, or a file has changed while it was sent", bundle.Short(hash))
	}
	code := filepath.Join(dir, codeFolder)
	if err := errors.Join(file.Sync(), os.Mkdir(code, 0o700)); err != nil {
		return err
	}
	if err := bundle.Unpack(bufio.NewReader(io.NewSectionReader(file, 0, size)), code); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(code, bundle.ConfigFile)); err != nil {
		return errdefs.New(errdefs.InvalidArguments, "the bundle has no %s", bundle.ConfigFile)
	}
	return nil
}

// install moves a complete bundle to its place. Files that are there stay, since workers may run in them.
func (s *Store) install(fresh, hash string) error {
	s.installing.Lock()
	defer s.installing.Unlock()
	if s.code(hash) != "" {
		return renameDurably(filepath.Join(fresh, archiveFile), s.inBundles(hash, archiveFile))
	}
	if err := os.RemoveAll(s.inBundles(hash)); err != nil {
		return err
	}
	return renameDurably(fresh, s.inBundles(hash))
}

// diskError gives the errors of files a reason, so that their text reaches the admin.
func diskError(err error) error {
	var errno syscall.Errno
	switch {
	case !errors.As(err, &errno):
		return err
	case errno == syscall.ENOSPC || errno == syscall.EDQUOT:
		return errdefs.Wrap(errdefs.DiskFull, err, "the data directory has no room for the bundle")
	}
	return errdefs.Wrap(errdefs.InvalidArguments, err, "the bundle can't be stored")
}
