package bundle

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// RestoreMissing unpacks the archive's code and folders that dir lacks. It changes nothing that is there, and
// follows no link, so workers may be running in dir. A folder without ConfigFile was wiped, and gets its data too.
func RestoreMissing(archive io.ReadSeeker, dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, ConfigFile)); errors.Is(err, fs.ErrNotExist) {
		isConfig := func(h *tar.Header) bool { return h.Name == ConfigFile } // It comes last, in case this is interrupted.
		if err := unpackMissing(archive, dir, isConfig); err != nil {
			return err
		}
	}
	return unpackMissing(archive, dir, isData)
}

func unpackMissing(archive io.ReadSeeker, dir string, skips func(*tar.Header) bool) error {
	isFolder := map[string]bool{filepath.Clean(dir): true}
	return eachEntry(archive, func(h *tar.Header, content io.Reader) error {
		path := filepath.Join(dir, h.Name) //nolint:gosec // Unpack has accepted this archive
		if !isFolder[filepath.Dir(path)] || skips(h) {
			return nil
		}
		if st, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			isFolder[path] = err == nil && st.IsDir()
			return nil
		}
		if err := unpack(content, h, dir); err != nil && !errors.Is(err, fs.ErrExist) {
			_ = os.Remove(path) // a part of the file would pass for a tool's change
			return err
		}
		isFolder[path] = h.Typeflag == tar.TypeDir
		return nil
	})
}

// isData reports whether a tool may have removed an entry on purpose, as a database does with its journal.
func isData(h *tar.Header) bool {
	extension := filepath.Ext(h.Name)
	isCode := extension == ".py" || extension == ".so" || h.Mode&0o100 != 0 || h.Name == ConfigFile
	return h.Typeflag == tar.TypeReg && !isCode
}

// Changed lists the entries of the archive that differ in dir, except for the spared paths.
func Changed(archive io.ReadSeeker, dir string, spared []string) (changed []string, err error) {
	isSpared := pathSet(dir, spared)
	err = eachEntry(archive, func(h *tar.Header, content io.Reader) error {
		path := filepath.Join(dir, h.Name) //nolint:gosec // Unpack has accepted this archive, and this only reads
		if !isSpared[path] && !isUnchanged(path, h, content) {
			changed = append(changed, h.Name)
		}
		return nil
	})
	return changed, err
}

// pathSet has dir, and the paths of names in it.
func pathSet(dir string, names []string) map[string]bool {
	all := map[string]bool{dir: true}
	for _, name := range names {
		all[filepath.Join(dir, name)] = true
	}
	return all
}
