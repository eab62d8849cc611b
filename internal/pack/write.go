package pack

import (
	"archive/tar"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/files"
)

// Entry is a file or a folder that is to be packed.
type Entry struct {
	Source string // a file's path on disk
	Mode   fs.FileMode
	Size   int64
}

// Entries are the entries of a pack by their paths in it.
type Entries map[string]Entry

// Add lists the file or folder source, and the folders that lead to name. A link stands for its target.
func (all Entries) Add(name, source string) error {
	st, err := os.Stat(source)
	if err := cmp.Or(err, checkPath(name)); err != nil {
		return err
	}
	e := Entry{Mode: fs.ModeDir}
	if !st.IsDir() {
		e = Entry{source, st.Mode(), st.Size()}
	}
	all[name] = e
	for folder := path.Dir(name); folder != "."; folder = path.Dir(folder) {
		all[folder] = Entry{Mode: fs.ModeDir}
	}
	return checkLimits("the pack", len(all), 0)
}

// Names returns the paths in the order of the archive, where a folder comes before its content.
func (all Entries) Names() []string { return slices.Sorted(maps.Keys(all)) }

// Size is the number of bytes in all files.
func (all Entries) Size() (sum int64) {
	for _, e := range all {
		sum += e.Size
	}
	return sum
}

// Write replaces the file out by a pack, in one step. It fills in what m says about the format and the
// entries. progress gets the number of bytes that have been read.
func Write(ctx context.Context, out string, m Manifest, all Entries, progress func(done int64)) error {
	m.Format, m.Entries, m.Size = Format, len(all), all.Size()
	if err := checkLimits("the pack", m.Entries, m.Size); err != nil {
		return err
	}
	archive, err := os.CreateTemp(filepath.Dir(out), ".archive")
	if err != nil {
		return err
	}
	defer func() { _ = archive.Close() }() // it's only a draft
	if err := os.Remove(archive.Name()); err != nil {
		return err
	}
	sum := sha256.New()
	if err := compress(ctx, io.MultiWriter(archive, sum), all, progress); err != nil {
		return err
	}
	size, err := archive.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	m.Archive = Archive{size, hex.EncodeToString(sum.Sum(nil))}
	draft := fmt.Sprintf("%s.%d%s", out, os.Getpid(), Extension) // No later pack takes in a draft of this name.
	return files.ReplaceFunc(files.Options{Temp: draft, Mode: 0o666, Sync: files.SyncContent}, func(w io.Writer) (string, error) {
		if _, err := w.Write(headOf(m)); err != nil {
			return out, err
		}
		_, err := io.Copy(w, io.NewSectionReader(archive, 0, size))
		return out, err
	})
}

func headOf(m Manifest) []byte {
	text, _ := json.Marshal(m) // strings and numbers always encode
	head := append(fmt.Appendf(nil, heading, m.Format, hashOf(text)), text...)
	prefix := binary.LittleEndian.AppendUint32([]byte(skippable), uint32(len(head))) //nolint:gosec // MaxEntries bounds it
	return append(prefix, head...)
}

func compress(ctx context.Context, w io.Writer, all Entries, progress func(int64)) error {
	// The concurrency is fixed, so that the bytes can't depend on the number of processors.
	packed, err := zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithWindowSize(window),
		zstd.WithEncoderConcurrency(2), zstd.WithEncoderCRC(false))
	if err != nil {
		return err
	}
	defer func() { _ = packed.Close() }() // after an error, this ends its goroutines
	archive := tar.NewWriter(packed)
	var done int64
	for _, name := range all.Names() {
		if err := writeEntry(ctx, archive, name, all[name]); err != nil {
			return err
		}
		done += all[name].Size
		progress(done)
	}
	return cmp.Or(archive.Close(), packed.Close())
}

// writeEntry leaves out times and owners, which differ between equal inputs.
func writeEntry(ctx context.Context, archive *tar.Writer, name string, e Entry) error {
	if e.Mode.IsDir() {
		return archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: name + "/", Mode: folderMode})
	}
	file, err := os.Open(e.Source)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	if err := archive.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Size: e.Size, Mode: int64(bundle.PlainMode(e.Mode))}); err != nil {
		return err
	}
	_, err = copyUntil(ctx, archive, file, nil)
	if err := cmp.Or(err, archive.Flush()); err != nil {
		return fmt.Errorf("pack %s: %w", e.Source, err)
	}
	return nil
}
