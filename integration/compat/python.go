package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"path/filepath"
)

// pythonNames is the program that compares versions of the Python SDK.
//
//go:embed names.py
var pythonNames string

// interpreter is the Python of `make dev` in the clone at root.
func interpreter(root string) string { return filepath.Join(root, ".venv", "bin", "python") }

// comparePython compares the SDK in a tree with that of each release.
func comparePython(ctx context.Context, root, tree string, olds []baseline) (findings, error) {
	args := []string{"-c", pythonNames, filepath.Join(tree, "python")}
	for _, old := range olds {
		args = append(args, filepath.Join(old.tree, "python"))
	}
	out, err := output(ctx, root, interpreter(root), args...)
	if err != nil {
		return nil, fmt.Errorf("compare Python's names (`make dev` installs what that needs): %w", err)
	}
	var losses map[string][][2]string
	if err := json.Unmarshal(out, &losses); err != nil {
		return nil, fmt.Errorf("read what Python's names have lost: %w", err)
	}
	found := findings{}
	for _, old := range olds {
		for _, loss := range losses[filepath.Join(old.tree, "python")] {
			found[old.release] = append(found[old.release], fault{"python " + loss[0], loss[1]})
		}
	}
	return found, nil
}
