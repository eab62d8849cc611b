package bundle

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// Restore undoes what has changed in dir since Unpack has written the archive there. It touches no file
// that is unchanged, and follows no link. The spared paths stay as they are.
func Restore(archive io.ReadSeeker, dir string, spared []string) error {
	stays := pathSet(dir, spared)
	err := eachEntry(archive, func(h *tar.Header, content io.Reader) error {
		path := filepath.Join(dir, h.Name) //nolint:gosec // Unpack has accepted this archive, and this pass only reads
		stays[path] = stays[path] || isUnchanged(path, h, content)
		return nil
	})
	if err != nil {
		return err
	}
	if err := sweep(dir, stays); err != nil {
		return err
	}
	return eachEntry(archive, func(h *tar.Header, content io.Reader) error {
		if err := unpack(content, h, dir); !errors.Is(err, fs.ErrExist) {
			return err
		}
		return nil
	})
}

func eachEntry(archive io.ReadSeeker, do func(*tar.Header, io.Reader) error) error {
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return err
	}
	for entries := tar.NewReader(archive); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = do(h, entries)
		}
		if err != nil {
			return err
		}
	}
}

func isUnchanged(path string, h *tar.Header, content io.Reader) bool {
	st, err := os.Lstat(path)
	if err != nil || h.Typeflag == tar.TypeDir {
		return err == nil && st.IsDir()
	}
	const owner = 0o700 // The other bits depend on the umask.
	if !st.Mode().IsRegular() || st.Size() != h.Size || st.Mode()&owner != PlainMode(h.FileInfo().Mode())&owner {
		return false
	}
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // it was only read
	got, want := sha256.New(), sha256.New()
	_, fileErr := io.Copy(got, file)
	_, archiveErr := io.Copy(want, content)
	return fileErr == nil && archiveErr == nil && bytes.Equal(got.Sum(nil), want.Sum(nil))
}

// sweep removes all below dir that doesn't stay, also from folders that were made read-only.
func sweep(dir string, stays map[string]bool) error {
	var unwanted []string
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if !stays[path] {
			unwanted = append(unwanted, path)
		}
		if err == nil && e.IsDir() {
			err = os.Chmod(path, folderMode) //nolint:gosec // only the host's own user can change the folder meanwhile
		}
		return err
	})
	for _, path := range unwanted {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}
