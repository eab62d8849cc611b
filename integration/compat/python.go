package main

import (
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// pythonNames is the program that compares versions of the Python SDK.
//
//go:embed names.py
var pythonNames string

// interpreter is the Python of `make dev` in the clone at root.
func interpreter(root string) string { return filepath.Join(root, ".venv", "bin", "python") }

// comparePython compares the SDK in a tree with the release's, in the names that its manual shows.
func comparePython(ctx context.Context, root, tree string, old baseline) ([]fault, error) {
	out, err := output(ctx, root, interpreter(root), "-c", pythonNames, filepath.Join(tree, "python"), old.path("python"))
	if err != nil {
		return nil, fmt.Errorf("compare Python's names (`make dev` installs what that needs): %w", err)
	}
	var losses [][2]string
	if err := json.Unmarshal(out, &losses); err != nil {
		return nil, fmt.Errorf("read what Python's names have lost: %w", err)
	}
	var faults []fault
	for _, loss := range losses {
		if isShown(old.manual, loss[0]) {
			faults = append(faults, fault{"python " + loss[0], loss[1]})
		}
	}
	return faults, nil
}

// isShown reports whether the manual has each public part of a name such as snakepit._pit.Snake.hiss(times).
func isShown(m manual, name string) bool {
	name = name[strings.LastIndex(name, " ")+1:] // without "script" and the like
	parts := strings.FieldsFunc(name, func(r rune) bool { return strings.ContainsRune(".()", r) })
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.HasPrefix(part, "_") && !m.shows(part) })
}
