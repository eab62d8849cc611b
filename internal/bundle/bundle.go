package bundle

import (
	"cmp"
	"crypto/sha256"
	"strings"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// ConfigFile is the file of a bundle that describes its pools.
	ConfigFile = "snakepit.yaml"
	// FollowsUVFile is an empty file in a bundle that has a uv.lock. It has the bundle's pools follow that lock even if a
	// node's Python has the SDK. A stored bundle without it stays in that Python.
	FollowsUVFile = ".snakepit-follows-uv"
	// IgnoreFile lists what a bundle leaves out, as a .gitignore does.
	IgnoreFile = ".snakepitignore"

	// MaxSize bounds the bytes of a bundle's files together.
	MaxSize = 256 << 20
	// MaxEntries bounds the number of a bundle's files and folders.
	MaxEntries = 20_000
	// MaxArchive bounds the bytes of an archive. An entry with the longest path has less than 4 KiB of headers and padding.
	MaxArchive = MaxSize + MaxEntries*(4<<10)

	maxPath = 1024
)

// IsHash reports whether text can be the name of a bundle.
func IsHash(text string) bool {
	return len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdef") == ""
}

// Short is the part of a bundle's name that people are shown.
func Short(hash string) string { return hash[:min(len(hash), 12)] }

// Tally counts entries against the limits.
type Tally struct {
	MaxEntries int   // zero: that of a bundle
	MaxSize    int64 // zero: that of a bundle

	entries int
	size    int64
	largest string // the name of the largest file
	most    int64  // its size
}

// Size is the number of bytes in all entries.
func (t *Tally) Size() int64 { return t.size }

// Add counts an entry, or refuses one that exceeds a limit.
func (t *Tally) Add(name string, size int64) error {
	if size > t.most {
		t.largest, t.most = name, size
	}
	maxEntries, maxSize := cmp.Or(t.MaxEntries, MaxEntries), cmp.Or(t.MaxSize, MaxSize)
	switch {
	case len(name) > maxPath:
		return Refusef(errdefs.InvalidArguments, "the path %.100q… is longer than %d bytes", name, maxPath)
	case t.entries == maxEntries:
		return Refusef(errdefs.PayloadTooLarge, "with %q, the bundle has more than %d files and folders", name, maxEntries)
	case size > maxSize-t.size:
		return Refusef(errdefs.PayloadTooLarge, "with %q, the bundle is larger than %d MiB", t.largest, maxSize>>20)
	}
	t.entries++
	t.size += size
	return nil
}

// Refusef makes the error for an entry that a bundle can't have.
func Refusef(reason errdefs.Reason, format string, args ...any) error {
	e := errdefs.New(reason, format, args...)
	e.Hint = "nothing was deployed; the file " + IgnoreFile + " in the folder can list what the nodes don't need"
	return e
}
