package memorystore

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	formatFile      = "format"
	chunksFolder    = "chunks"
	manifestsFolder = "manifests"
	tempFolder      = "tmp"
)

// disk is the store's folder. A file gets its name only after its bytes are durable.
type disk struct {
	dir       string
	fsync     func(*os.File) error
	fdatasync func(*os.File) error                // for the journal, which a store without syncs doesn't write
	space     func(dir string) (free, size int64) // both zero: unknown

	journal *journal // has the files that aren't in their folders yet; a read looks there first
}

func newDisk(dir string, noSync bool) *disk {
	d := &disk{dir: dir, fsync: (*os.File).Sync, fdatasync: files.SyncData, space: diskSpace}
	d.journal = newJournal(d)
	if noSync {
		d.fsync = func(*os.File) error { return nil }
	}
	return d
}

// fileName names a chunk or a manifest.
type fileName struct {
	folder string
	hash   hash
}

func chunkName(h hash) fileName { return fileName{chunksFolder, h} }

func manifestName(h hash) fileName { return fileName{manifestsFolder, h} }

func (d *disk) pathOf(n fileName) string { return filepath.Join(d.dir, n.folder, n.hash.String()) }

func (d *disk) chunkPath(h hash) string { return d.pathOf(chunkName(h)) }

func (d *disk) manifestPath(h hash) string { return d.pathOf(manifestName(h)) }

// exists reports whether the folder is there, or may be.
func (d *disk) exists() bool {
	_, err := os.Stat(d.dir)
	return !errors.Is(err, fs.ErrNotExist)
}

// checkFormat refuses a folder of another format. A folder without a number is new.
func (d *disk) checkFormat() error {
	path := filepath.Join(d.dir, formatFile)
	text, err := os.ReadFile(path)
	if err != nil {
		return ignoreMissing(err)
	}
	format, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || format < 1 {
		// The file is damaged, and create writes it anew. Each manifest has its own format, so none is misread.
		return os.Remove(path)
	}
	if format > folderFormat {
		e := errdefs.New(errdefs.VersionMismatch, "the memory of sessions in %s has format %d, and this program knows format %d", d.dir, format, folderFormat)
		e.Hint = "run the newer program that has written it; this one leaves the folder alone"
		return e
	}
	return nil
}

// create makes what is missing of the folder, durably.
func (d *disk) create() error {
	if d.isComplete() {
		return nil
	}
	for _, name := range []string{"", chunksFolder, manifestsFolder, tempFolder} {
		if err := os.Mkdir(filepath.Join(d.dir, name), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	if err := errors.Join(d.syncFolder(""), d.syncFolder("..")); err != nil {
		return err
	}
	return d.raiseFormat()
}

// raiseFormat gives the folder this program's format, durably.
func (d *disk) raiseFormat() error {
	path, text := filepath.Join(d.dir, formatFile), fmt.Appendln(nil, folderFormat)
	if has, _ := os.ReadFile(path); bytes.Equal(has, text) { // After an error, the write says what is wrong.
		return nil
	}
	if err := d.write(path, text); err != nil {
		return err
	}
	return d.syncFolder("")
}

func (d *disk) isComplete() bool {
	for _, name := range []string{formatFile, chunksFolder, manifestsFolder, tempFolder} {
		if _, err := os.Stat(filepath.Join(d.dir, name)); err != nil {
			return false
		}
	}
	return true
}

// removeTemporary removes the files that a killed process was writing.
func (d *disk) removeTemporary() error {
	dir := filepath.Join(d.dir, tempFolder)
	entries, err := os.ReadDir(dir)
	errs := []error{err}
	for _, e := range entries {
		errs = append(errs, os.RemoveAll(filepath.Join(dir, e.Name())))
	}
	return errors.Join(errs...)
}

// list returns the hashes that have a file in a folder. It leaves out files with other names. One that
// the journal has too comes twice.
func (d *disk) list(folder string) ([]hash, error) {
	f, err := os.Open(filepath.Join(d.dir, folder))
	if err != nil {
		return nil, err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	names, err := f.Readdirnames(0)
	all := d.journal.list(folder)
	for _, name := range names {
		if b, err := hex.DecodeString(name); err == nil && len(b) == len(hash{}) {
			all = append(all, hash(b))
		}
	}
	return all, err
}

// write replaces a file in one step. The name is durable after syncFolder.
func (d *disk) write(path string, data []byte) error {
	temp, err := d.stage(data)
	if err != nil {
		return err
	}
	return files.Publish(temp, path)
}

// stage writes a temporary file durably, and returns its path.
func (d *disk) stage(data []byte) (string, error) {
	options := files.Options{Temp: filepath.Join(d.dir, tempFolder, "new"), Unique: true, SyncFile: d.fsync}
	return files.Stage(options, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// syncFolder makes the names in a folder durable.
func (d *disk) syncFolder(name string) error {
	if !canSyncFolders {
		return nil
	}
	f, err := os.Open(filepath.Join(d.dir, name))
	if err != nil {
		return err
	}
	return errors.Join(d.fsync(f), f.Close())
}

// remove removes a file, wherever it is.
func (d *disk) remove(n fileName) error {
	d.journal.forget(n)
	return ignoreMissing(os.Remove(d.pathOf(n)))
}

// readManifest reads and checks a manifest.
func (d *disk) readManifest(h hash) (*manifest, error) {
	if encoded := d.journal.read(manifestName(h)); encoded != nil {
		return parseManifest(h, encoded)
	}
	encoded, err := os.ReadFile(d.manifestPath(h))
	if err != nil {
		return nil, err
	}
	return decodeManifest(h, encoded)
}

// hasChunk reports whether a chunk has a file of the right size.
func (d *disk) hasChunk(r ref) bool {
	if data := d.journal.read(chunkName(r.hash)); data != nil {
		return len(data) == int(r.size)
	}
	st, err := os.Stat(d.chunkPath(r.hash))
	return err == nil && st.Size() == int64(r.size)
}

// readChunk fills data with a chunk's file, which must have that size. It doesn't check the hash.
func (d *disk) readChunk(h hash, data []byte) error {
	if kept := d.journal.read(chunkName(h)); kept != nil && len(kept) == len(data) {
		copy(data, kept)
		return nil
	}
	f, err := os.Open(d.chunkPath(h))
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // nothing was written
	st, err := f.Stat()
	if err != nil {
		return err
	}
	if st.Size() != int64(len(data)) {
		return errDamaged
	}
	_, err = io.ReadFull(f, data)
	return err
}

// isIntact reports whether the file of the chunk h has exactly data.
func (d *disk) isIntact(h hash, data []byte) bool {
	there := newBuffer(len(data))
	defer there.free()
	return d.readChunk(h, there.data) == nil && bytes.Equal(there.data, data)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
