package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// The indexes of the two sides that --check compares: today is the working tree, and released is the last release.
const (
	today = iota
	released
)

// side is one of the two versions that --check compares: the working tree or the last release. Both sides use the working
// tree's benchmark code and adapter, so that they're measured in the same way.
type side struct {
	bench   string // the benchmark, built with this side's Go packages
	program string
	sdk     string // the folder with this side's Python package
	plant   bool
}

func buildSides(ctx context.Context, o options) (sides [2]side, err error) {
	sides[today] = side{program: o.program, plant: o.plant}
	if sides[today].bench, err = os.Executable(); err != nil {
		return sides, err
	}
	if sides[today].sdk, err = filepath.Abs(filepath.Join("python", "src")); err != nil {
		return sides, err
	}
	if sides[released], err = buildRelease(ctx, release.Newest()); err != nil {
		return sides, err
	}
	return sides, errors.Join(sides[today].checkSDK(ctx, o), sides[released].checkSDK(ctx, o))
}

func buildRelease(ctx context.Context, baseline release.Release) (side, error) {
	tree, err := baseline.Tree(ctx, ".")
	if err != nil {
		return side{}, err
	}
	program, err := baseline.Program(ctx, ".")
	if err != nil {
		return side{}, err
	}
	bench, err := buildBench(ctx, baseline, tree)
	return side{bench: bench, program: program, sdk: filepath.Join(tree, "python", "src")}, err
}

// flags returns the command-line flags for a child process that measures this side.
func (s side) flags() []string {
	return []string{"--program", s.program, "--set", s.sdkKnob(), fmt.Sprint("--plant=", s.plant)}
}

func (s side) sdkKnob() string { return "env=PYTHONPATH=" + s.sdk }

// checkSDK makes one call, and fails if this side's workers import the Python SDK from anywhere but s.sdk. The call also
// compiles the SDK's bytecode, so that the measured calls don't have to.
func (s side) checkSDK(ctx context.Context, o options) error {
	cmd := exec.CommandContext(ctx, s.program, "call", adapter, "sdk_file", "--set", "python="+o.python, "--set", s.sdkKnob()) //nolint:gosec // the project's own program
	cmd.Stderr = os.Stderr
	file, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	if !bytes.Contains(file, []byte(s.sdk)) {
		return fmt.Errorf("the workers of %s import %s instead of the SDK in %s; unset PYTHONPATH", s.program, bytes.TrimSpace(file), s.sdk)
	}
	return nil
}

// buildBench builds the working tree's benchmark code against a release's Go packages, and returns the executable's path.
// It uses `go build -overlay`, so the release's files stay unchanged.
func buildBench(ctx context.Context, baseline release.Release, tree string) (string, error) {
	replace := map[string]string{}
	digest := sha256.New()
	patterns := []string{folder + "*.go", folder + "orderpb/*.go", "integration/internal/release/*"}
	for _, library := range []string{"loadgen", "names", "output", "proc", "rawio"} { // Both sides are measured by the same code.
		patterns = append(patterns, "internal/"+library+"/*.go")
	}
	for _, pattern := range patterns {
		released, _ := filepath.Glob(filepath.Join(tree, pattern)) // the patterns are well-formed
		for _, path := range released {
			replace[path] = ""
		}
		today, _ := filepath.Glob(pattern)
		for _, path := range today {
			text, err := os.ReadFile(path)
			if err != nil {
				return "", err
			}
			digest.Write(text)
			if replace[filepath.Join(tree, path)], err = filepath.Abs(path); err != nil {
				return "", err
			}
		}
	}
	return baseline.Cached(fmt.Sprintf("bench-%s-%.6x", release.Toolchain(), digest.Sum(nil)), func(path string) error {
		overlay := path + ".json"                                   // in the cache's scratch folder
		text, _ := json.Marshal(map[string]any{"Replace": replace}) // encoding strings can't fail
		if err := os.WriteFile(overlay, text, 0o600); err != nil {
			return err
		}
		return build(ctx, tree, path, "-overlay", overlay, "./"+folder)
	})
}

func build(ctx context.Context, tree, output string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-trimpath", "-buildvcs=false", "-o", output}, args...)...) //nolint:gosec // the project's own packages
	cmd.Dir = tree
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build with the release in %s, whose names alone the benchmark may use: %w\n%s", tree, err, out)
	}
	return nil
}
