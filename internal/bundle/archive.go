package bundle

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// PieceSize is the number of bytes of a bundle that one message has at most.
const PieceSize = 256 << 10

const folderMode = 0o750

// PlainMode keeps only whether a file can be executed.
func PlainMode(mode fs.FileMode) fs.FileMode {
	if mode&0o100 != 0 {
		return 0o755
	}
	return 0o644
}

// Unpack writes the content of a bundle into an empty folder. It trusts nothing in the archive. The
// files are on disk when it returns.
func Unpack(r io.Reader, dir string) error {
	archive := tar.NewReader(r)
	var t Tally
	for {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return errdefs.Wrap(errdefs.InvalidArguments, err, "the bundle isn't a tar archive")
		}
		if err := t.Add(h.Name, max(h.Size, 0)); err != nil {
			return err
		}
		err = unpack(archive, h, dir)
		if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF) {
			return errdefs.New(errdefs.InvalidArguments, "the bundle has %q twice, before its folder, or only in part", h.Name)
		}
		if err != nil {
			return err
		}
	}
}

// unpack makes one entry. It makes no links, so a path that is local by its text stays in dir.
func unpack(content io.Reader, h *tar.Header, dir string) error {
	if !filepath.IsLocal(h.Name) {
		return errdefs.New(errdefs.InvalidArguments, "the bundle's path %q leaves its folder", h.Name)
	}
	name := filepath.Clean(h.Name)
	switch {
	case h.Typeflag == tar.TypeDir && name == ".":
		return nil
	case h.Typeflag == tar.TypeDir:
		return os.Mkdir(filepath.Join(dir, name), folderMode)
	case h.Typeflag != tar.TypeReg:
		return errdefs.New(errdefs.InvalidArguments, "the bundle's entry %q is a link or a device, and a bundle has only files and folders", h.Name)
	}
	file, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, PlainMode(h.FileInfo().Mode()))
	if err != nil {
		return err
	}
	_, err = io.Copy(file, content)
	return errors.Join(err, file.Sync(), file.Close())
}
