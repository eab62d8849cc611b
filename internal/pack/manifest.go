package pack

import (
	"fmt"
	"path/filepath"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

const (
	// Format is the number of the format that this program writes, and of the newest that it reads.
	Format = 1
	// Extension ends the name of a pack.
	Extension = ".pack"

	// MaxSize bounds the bytes of a pack's files together.
	MaxSize int64 = 32 << 30
	// MaxEntries bounds the number of a pack's files and folders.
	MaxEntries = 200_000

	maxPath = 1024
)

// The paths in a pack, beside those of a virtual environment.
const (
	AppFolder    = "app"
	PythonFolder = "python"
	Interpreter  = PythonFolder + "/bin/python3"
	Certificates = PythonFolder + "/share/cacert.pem"
	TimeZones    = PythonFolder + "/share/zoneinfo"
)

// Manifest says what a pack holds, and what it needs of a machine.
type Manifest struct {
	Format    int       `json:"format" doc:"the number of the file's format"`
	Adapter   string    `json:"adapter" doc:"the adapter, inside its folder"`
	Platform  string    `json:"platform" doc:"the system and the processor, as Go names them"`
	Loader    string    `json:"loader" doc:"the path of the C library's dynamic loader"`
	Glibc     string    `json:"glibc" doc:"the oldest version of glibc that it runs with; empty: it's for another C library"`
	Libraries []string  `json:"libraries" doc:"the libraries that the system must have"`
	Python    Python    `json:"python" doc:"the Python that it was made with"`
	Packages  []Package `json:"packages" doc:"its packages, and those from which its Python has files"`
	Entries   int       `json:"entries" doc:"the number of its files and folders"`
	Size      int64     `json:"size" doc:"bytes of its files when they are unpacked"`
	Archive   Archive   `json:"archive" doc:"the compressed files"`
}

// Python describes an interpreter.
type Python struct {
	Version  string `json:"version" doc:"its version"`
	ABI      string `json:"abi" doc:"the suffix of its extension modules"`
	Included bool   `json:"included" doc:"false: the machine must have a Python with that suffix"`
}

// Package is a part of a pack that has a licence of its own.
type Package struct {
	Name    string `json:"name" doc:"its name"`
	Version string `json:"version" doc:"its version"`
	License string `json:"license" doc:"its licence, as its metadata has it; empty: that names none"`
}

// Archive describes the bytes that follow the manifest.
type Archive struct {
	Size   int64  `json:"size" doc:"the number of bytes"`
	SHA256 string `json:"sha256" doc:"their hash"`
}

// checkLimits refuses files that are too many or too large. name is what they belong to.
func checkLimits(name string, entries int, size int64) error {
	if entries <= MaxEntries && size <= MaxSize {
		return nil
	}
	return Refusef("ship large data beside the program",
		"%s is too large: the limit is %d GiB in %d files and folders", name, MaxSize>>30, MaxEntries)
}

func checkPath(path string) error {
	switch {
	case len(path) > maxPath:
		return fmt.Errorf("the path %.100q… is longer than %d bytes", path, maxPath)
	case !filepath.IsLocal(path):
		return fmt.Errorf("the path %q leaves its folder", path)
	}
	return nil
}

// Refusef makes the error for a pack that can't be made or used.
func Refusef(hint, format string, args ...any) error {
	e := errdefs.New(errdefs.InvalidConfig, format, args...)
	e.Hint = hint
	return e
}
