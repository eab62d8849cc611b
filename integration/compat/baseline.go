package main

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// extractors are the sources that a baseline depends on, beside the release's own.
//
//go:embed baseline.go http.go program.go testdata
var extractors embed.FS

// baseline is what a release had.
type baseline struct {
	release release.Release
	tree    string // the release's files
	manual  manual
	program description
}

func baselineOf(ctx context.Context, root string, r release.Release) (b baseline, err error) {
	b.release = r
	if b.tree, err = r.Tree(ctx, root); err != nil {
		return b, err
	}
	if b.manual, err = readManual(b.tree); err != nil {
		return b, err
	}
	file, err := b.cached("program.json", func(path string) error {
		program, err := describeProgram(ctx, root, b.tree, nil)
		if err != nil {
			return err
		}
		return write(path, program)
	})
	if err != nil {
		return b, err
	}
	err = read(file, &b.program)
	return b, err
}

// path is that of a file or a folder of the release.
func (b baseline) path(name string) string { return filepath.Join(b.tree, name) }

// cached returns the path of a file with something that was found out about the release. create writes it if it's missing.
func (b baseline) cached(name string, create func(path string) error) (string, error) {
	key, err := extractorsHash()
	if err != nil {
		return "", err
	}
	return b.release.Cached("compat-"+key+"-"+name, create)
}

// extractorsHash changes whenever the same release might give another baseline.
func extractorsHash() (string, error) {
	hash := sha256.New()
	_, _ = fmt.Fprint(hash, runtime.Version(), runtime.GOOS, runtime.GOARCH) // a hash takes everything
	err := fs.WalkDir(extractors, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := extractors.ReadFile(name)
		hash.Write(content)
		return err
	})
	return fmt.Sprintf("%.8x", hash.Sum(nil)), err
}

func write(path string, v any) error {
	content, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, content, 0o600)
}

func read(path string, v any) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(content, v); err != nil {
		return fmt.Errorf("read %s; remove it, and it's made anew: %w", path, err)
	}
	return nil
}
