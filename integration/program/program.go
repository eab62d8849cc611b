package program

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// buildTime bounds the build of the program with an empty cache.
const buildTime = 5 * time.Minute

// Run builds the program, sets binary to its path, and runs the tests. It returns the
// exit code for the test's process. It removes the program at the end.
func Run(m *testing.M, binary *string) int {
	dir, err := os.MkdirTemp("", "snakepit-test-")
	if err != nil {
		_, _ = fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	*binary = filepath.Join(dir, "snakepit")
	if err := build(*binary); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "build the program:", err)
		return 1
	}
	return m.Run()
}

// build copies the program that SNAKEPIT_TEST_PROGRAM names, which the makefile has built for all packages. Without it, it builds.
func build(binary string) error {
	if built := os.Getenv("SNAKEPIT_TEST_PROGRAM"); built != "" {
		return exec.CommandContext(context.Background(), "cp", built, binary).Run() //nolint:gosec // the paths are ours
	}
	root, err := root()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), buildTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "go", "build", "-o", binary, "./cmd/snakepit") //nolint:gosec // the path is ours
	cmd.Dir, cmd.Stdout, cmd.Stderr = root, os.Stderr, os.Stderr
	return cmd.Run()
}

// Root is the root directory of the module that contains the tests.
func Root(tb testing.TB) string {
	tb.Helper()
	dir, err := root()
	if err != nil {
		tb.Fatal(err)
	}
	return dir
}

func root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("no go.mod above the tests")
		}
	}
}

// Python is an interpreter with the SDK: SNAKEPIT_TEST_PYTHON, else that of `make
// setup`.
func Python(tb testing.TB) string {
	tb.Helper()
	if path := os.Getenv("SNAKEPIT_TEST_PYTHON"); path != "" {
		return path
	}
	path := filepath.Join(Root(tb), ".venv", "bin", "python")
	if _, err := os.Stat(path); err != nil {
		tb.Fatalf("%v: run `make setup`, or name an interpreter that has the SDK in SNAKEPIT_TEST_PYTHON", err)
	}
	return path
}
