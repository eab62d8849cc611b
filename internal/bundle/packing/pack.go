// Package packing makes a bundle of a folder, without what the nodes don't need or shouldn't get.
//
// Only the commands `deploy` and `pack` use it, so a program that embeds a host doesn't get its dependencies.
//
// # Errors
//
// A folder that can't be a bundle gives invalid_arguments, or payload_too_large.
package packing

import (
	"archive/tar"
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path"
	"slices"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Hash reads the files, and returns the bundle's name.
func (f *Folder) Hash() (string, error) {
	sum := sha256.New()
	err := f.Pack(sum)
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Pack writes the bundle.
func (f *Folder) Pack(w io.Writer) error {
	buffered := bufio.NewWriterSize(w, bundle.PieceSize)
	archive := tar.NewWriter(buffered)
	if err := archive.WriteHeader(fileHeader(entry{name: bundle.ConfigFile, size: int64(len(f.config))})); err != nil {
		return err
	}
	if _, err := archive.Write(f.config); err != nil {
		return err
	}
	if slices.ContainsFunc(f.entries, func(e entry) bool { return path.Base(e.name) == uvproject.LockFile }) {
		if err := archive.WriteHeader(fileHeader(entry{name: bundle.FollowsUVFile})); err != nil {
			return err
		}
	}
	for _, e := range f.entries {
		if err := pack(archive, e); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), buffered.Flush())
}

func pack(archive *tar.Writer, e entry) error {
	if e.mode.IsDir() {
		return archive.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: e.name + "/", Mode: 0o755})
	}
	file, err := os.Open(e.source)
	if err != nil {
		return bundle.Refusef(errdefs.InvalidArguments, "%v", err)
	}
	defer func() { _ = file.Close() }() // it was only read
	if err := archive.WriteHeader(fileHeader(e)); err != nil {
		return err
	}
	n, err := io.Copy(archive, file)
	hasShrunk := err == nil && n < e.size
	if hasShrunk || errors.Is(err, tar.ErrWriteTooLong) {
		return bundle.Refusef(errdefs.InvalidArguments, "%q has changed while it was read", e.name)
	}
	return err
}

func fileHeader(e entry) *tar.Header {
	return &tar.Header{Typeflag: tar.TypeReg, Name: e.name, Size: e.size, Mode: int64(bundle.PlainMode(e.mode))}
}
