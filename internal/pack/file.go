package pack

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"
)

const (
	// skippable begins a frame that zstd passes over (RFC 8878, 3.1.2), so that tar can read a pack.
	skippable = "\x50\x2a\x4d\x18"
	// prefixSize counts skippable and the frame's length.
	prefixSize = 8
	// heading begins that frame in every format. It has the format's number and the manifest's hash.
	heading = "snakepit pack %d %s\n"
	maxHead = 4 << 20
	// window bounds how far back zstd refers, and with that the memory of both directions.
	window = 8 << 20
)

// File is an open pack whose manifest has been checked.
type File struct {
	Manifest

	Hash string // of the manifest, which has the hash of all else

	fsys fs.FS // nil: the disk
	name string
	file fs.File // positioned at the archive

	hasStartup bool // its copy has startup.py
}

// Split divides FILE.pack:CLASS, where class keeps its colon. file is empty for any other form of adapter.
// A module can have such a name too, so only the existence of the file tells the two apart.
func Split(adapter string) (file, class string) {
	file = adapter
	if i := strings.LastIndex(adapter, Extension+":"); i >= 0 {
		file, class = adapter[:i+len(Extension)], adapter[i+len(Extension):]
	}
	if !strings.HasSuffix(file, Extension) || strings.Contains(class, "/") {
		return "", ""
	}
	return file, class
}

// Open reads the manifest of a pack in fsys, or on disk if fsys is nil. Only an unpacking reads the rest.
func Open(fsys fs.FS, name string) (*File, error) {
	f, err := openFile(fsys, name)
	if err != nil {
		return nil, Refusef("name a file that `snakepit pack` has written", "the pack can't be read: %v", err)
	}
	if err := f.readManifest(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// IsFile reports whether Open's file is named and begins as a pack. It may be cut short, or of any format.
func IsFile(fsys fs.FS, name string) bool {
	if !strings.HasSuffix(name, Extension) {
		return false
	}
	f, err := openFile(fsys, name)
	if err != nil {
		return false
	}
	defer f.Close()
	_, err = f.readHead()
	return err == nil
}

func openFile(fsys fs.FS, name string) (f *File, err error) {
	f = &File{fsys: fsys, name: name}
	if fsys == nil {
		f.file, err = os.Open(name)
	} else {
		f.file, err = fsys.Open(name)
	}
	return f, err
}

// Close closes the file.
func (f *File) Close() { _ = f.file.Close() } // it was only read

func (f *File) readManifest() error {
	head, err := f.readHead()
	if err != nil {
		return err
	}
	if _, err := fmt.Sscanf(string(head), heading, &f.Format, &f.Hash); err != nil {
		return f.damaged("its first line is wrong")
	}
	if f.Format > Format {
		return Refusef("use a newer Snakepit, or pack the adapter with this one", "%s has format %d, and this program reads format %d", f.name, f.Format, Format)
	}
	_, text, _ := bytes.Cut(head, []byte("\n"))
	if hashOf(text) != f.Hash {
		return f.damaged("its manifest doesn't match its hash")
	}
	if err := cmp.Or(json.Unmarshal(text, &f.Manifest), checkPath(f.Adapter)); err != nil {
		return f.damaged(err)
	}
	whole := int64(prefixSize+len(head)) + f.Archive.Size
	if st, err := f.file.Stat(); err == nil && st.Size() != whole {
		return f.damaged(fmt.Sprintf("it has %d bytes instead of %d", st.Size(), whole))
	}
	return checkLimits(f.name, f.Entries, f.Size)
}

func (f *File) readHead() ([]byte, error) {
	prefix := make([]byte, prefixSize)
	_, err := io.ReadFull(f.file, prefix)
	size := binary.LittleEndian.Uint32(prefix[len(skippable):])
	if err != nil || !bytes.HasPrefix(prefix, []byte(skippable)) || size > maxHead {
		return nil, Refusef("`snakepit pack` writes one; if Git LFS keeps the file, run `git lfs pull`", "%s isn't a pack", f.name)
	}
	head := make([]byte, size)
	if _, err := io.ReadFull(f.file, head); err != nil {
		return nil, f.damaged(err)
	}
	return head, nil
}

// extract writes the archive's files. They mustn't be used unless it succeeds, since the hash is known last.
func (f *File) extract(ctx context.Context, t *tree) error {
	sum := sha256.New()
	plain, err := zstd.NewReader(io.TeeReader(f.file, sum), zstd.WithDecoderMaxWindow(window), zstd.WithDecoderLowmem(false))
	if err != nil {
		return err
	}
	defer plain.Close()
	err = f.extractEntries(ctx, tar.NewReader(plain), t)
	if isOfDisk(err) {
		return err
	}
	if err != nil {
		return f.damaged(err)
	}
	if _, err := io.CopyN(io.Discard, plain, 1); !errors.Is(err, io.EOF) || hex.EncodeToString(sum.Sum(nil)) != f.Archive.SHA256 {
		return f.damaged("its files don't match their hash")
	}
	return nil
}

// extractAgain is extract for a pack that was closed.
func (f *File) extractAgain(ctx context.Context, t *tree) error {
	again, err := Open(f.fsys, f.name)
	if err != nil {
		return err
	}
	defer again.Close()
	if again.Hash != f.Hash {
		return Refusef("reload, or put the former pack back", "%s has been replaced by another pack", f.name)
	}
	return again.extract(ctx, t)
}

func (f *File) extractEntries(ctx context.Context, archive *tar.Reader, t *tree) error {
	entries, size := f.Entries, f.Size
	for {
		h, err := archive.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir:
			return fmt.Errorf("%q is a link or a device, and a pack has only files and folders", h.Name)
		case entries <= 0 || h.Size < 0 || h.Size > size:
			return errors.New("it holds more than its manifest says")
		}
		entries--
		size -= h.Size
		if err := t.add(ctx, h.Name, h.FileInfo().Mode(), archive); err != nil {
			return err
		}
	}
}

// isOfDisk is false for the errors of an archive, such as an entry that comes twice or before its folder.
func isOfDisk(err error) bool {
	_, isOfPath := errors.AsType[*fs.PathError](err)
	return isOfPath && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist)
}

func (f *File) damaged(why any) error {
	return Refusef("nothing of it has run: copy it again, or pack the adapter again", "%s is damaged or cut short: %v", f.name, why)
}

func hashOf(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
