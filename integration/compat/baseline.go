package main

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"runtime"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// extractors are the sources that a baseline depends on, beside the release's own.
//
//go:embed baseline.go golang.go http.go program.go uses.go testdata
var extractors embed.FS

// baseline is what a release had. The exported fields are kept in the cache.
type baseline struct {
	release release.Release
	tree    string // the release's files

	Uses    map[string]string // for each package, a Go program that uses all of it
	Program description
}

// baselines returns the baseline of each release, and makes those that the cache lacks.
func baselines(ctx context.Context, root string) ([]baseline, error) {
	var all []baseline
	for _, r := range release.All() {
		b, err := baselineOf(ctx, root, r)
		if err != nil {
			return nil, fmt.Errorf("look up what release %s had: %w", r, err)
		}
		all = append(all, b)
	}
	return all, nil
}

func baselineOf(ctx context.Context, root string, r release.Release) (baseline, error) {
	tree, err := r.Tree(ctx, root)
	if err != nil {
		return baseline{}, err
	}
	key, err := extractorsHash()
	if err != nil {
		return baseline{}, err
	}
	file, err := r.Cached("compat-"+key+".json", func(path string) error { return extract(ctx, root, tree, path) })
	if err != nil {
		return baseline{}, err
	}
	b := baseline{release: r, tree: tree}
	err = read(file, &b)
	return b, err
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

// extract builds a release's tree, and writes its baseline to a file.
func extract(ctx context.Context, root, tree, file string) error {
	uses, err := recordAll(ctx, tree)
	if err != nil {
		return err
	}
	program, err := describeProgram(ctx, root, tree, nil)
	if err != nil {
		return err
	}
	return write(file, baseline{Uses: uses, Program: program})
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
