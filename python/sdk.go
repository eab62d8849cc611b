// Package python (not for users) holds the source of the Python SDK, so that the program can install the SDK
// that fits it without a network address or a checkout.
package python

import (
	"bytes"
	"compress/zlib"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"sync"
)

// The patterns name each level: a folder's name alone would leave out files that begin
// with an underscore, and add what Python has compiled.
//
//go:embed pyproject.toml README.md build_wheel.py build_environment/*.py
//go:embed src/snakepit_bridge/py.typed src/snakepit_bridge/*.py src/snakepit_bridge/*/*.py src/snakepit_bridge/*/*/*.py
//go:embed src/snakepit_bridge_pb2/*.py src/snakepit_bridge_pb2_grpc/*.py
//go:embed src/snakepit/py.typed
//go:embed src/snakepit/*.py src/snakepit/*/*.py src/snakepit/*/*.pyi src/snakepit/*/*/*.py
var source embed.FS

// Package is the SDK's importable package, with its files at the root.
func Package() fs.FS {
	files, err := fs.Sub(source, "src/snakepit")
	if err != nil {
		return source // it can't happen: the path is valid
	}
	return files
}

// Write writes the project into a folder from which pip and uv can install it. The folder
// is created; its files must not exist.
func Write(dir string) error { return os.CopyFS(dir, source) }

// EnvironmentBuilder is the package build_environment as the text of one Python program. Its modules
// are compressed, so that the text fits into one argument of `python -c`, which Linux limits to 128 KiB.
func EnvironmentBuilder() string { return environmentBuilder() }

var environmentBuilder = sync.OnceValue(packEnvironmentBuilder) //nolint:gochecknoglobals // it stands for a constant

func packEnvironmentBuilder() string {
	const folder, loader = "build_environment/", "bundle.py"
	texts := map[string]string{}
	modules, _ := fs.Glob(source, folder+"*.py") // the pattern is valid
	for _, module := range modules {
		text, _ := source.ReadFile(module) // it's embedded
		texts[strings.TrimPrefix(module, folder)] = string(text)
	}
	var packed bytes.Buffer
	packer, _ := zlib.NewWriterLevel(&packed, zlib.BestSpeed) // the level is valid
	plain, _ := json.Marshal(texts)                           // strings can't fail
	_, _ = packer.Write(plain)                                // nothing fails in memory
	_ = packer.Close()
	return fmt.Sprintf("%s\nstart(%q)\n", texts[loader], base64.StdEncoding.EncodeToString(packed.Bytes()))
}

// Digest changes with any file of the project.
func Digest() string {
	sum := sha256.New()
	_ = fs.WalkDir(source, ".", func(path string, _ fs.DirEntry, _ error) error { // nothing fails in memory
		text, _ := source.ReadFile(path) // a folder has none
		_, err := sum.Write(append(text, path...))
		return err
	})
	return hex.EncodeToString(sum.Sum(nil))
}

// Version is the SDK's version.
func Version() string {
	text, err := source.ReadFile("src/snakepit/_version.py")
	found := regexp.MustCompile(`__version__ = "([^"]+)"`).FindSubmatch(text)
	if err != nil || found == nil {
		return "unknown" // it can't happen: a test reads it
	}
	return string(found[1])
}
