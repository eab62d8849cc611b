package main

import (
	"context"
	"fmt"
	"path"
	"path/filepath"
	"strings"
)

const module = "github.com/snakepit-go/snakepit"

// shownPackages are the Go packages that the last release's manual shows. It names `go doc` as their reference.
func shownPackages() []string {
	return []string{
		".", "host/embed", "host/client", "host/events", "host/snakepittest", "host/sqlite", "host/postgres", "host/s3",
		"plugin/worker", "plugin/lane/lanetest", "proto/errdefs", "proto/values", "proto/snakepit/v1", "cluster/link", "adapters/interpreter",
	}
}

// compareLibraries compares each shown package at root with the release's.
func compareLibraries(ctx context.Context, root string, old baseline) ([]fault, error) {
	var faults []fault
	for _, dir := range shownPackages() {
		name := path.Join(module, dir)
		recorded, err := old.cached(strings.ReplaceAll(name, "/", "-")+".export", func(file string) error {
			return recordAPI(ctx, root, old.tree, name, file)
		})
		if err != nil {
			return nil, err
		}
		changes, err := brokenAPI(ctx, root, root, name, recorded)
		if err != nil {
			return nil, err
		}
		faults = append(faults, changes...)
	}
	return faults, nil
}

// apidiff is the program that `make compat` installs in the clone at root.
func apidiff(root string) string { return filepath.Join(root, ".bin", "apidiff") }

// recordAPI writes the exported names of a tree's package to a file.
func recordAPI(ctx context.Context, root, tree, name, file string) error {
	_, err := output(ctx, tree, apidiff(root), "-w", file, name)
	return err
}

// brokenAPI returns the incompatible changes of a tree's package since it was recorded.
func brokenAPI(ctx context.Context, root, tree, name, recorded string) ([]fault, error) {
	out, err := output(ctx, tree, apidiff(root), "-incompatible", recorded, name)
	if err != nil {
		return nil, fmt.Errorf("compare the package %s: %w", name, err)
	}
	var faults []fault
	for line := range strings.Lines(string(out)) {
		what, change, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "- "), ": ")
		faults = append(faults, fault{"go " + path.Base(name) + " " + what, change})
	}
	return faults, nil
}
