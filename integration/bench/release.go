package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// baseline is the release that some ratios compare with.
const baseline release.Release = "e02d0265538ba5c980f5682a3787de71e3f27b80"

// startRelease runs a system with the baseline's program, SDK and Go packages. Only the
// benchmark's own code is today's, so both sides are measured in the same way.
func (s *systems) startRelease(ctx context.Context, name string) (system, error) {
	tree, err := baseline.Tree(ctx, ".")
	if err != nil {
		return nil, err
	}
	program, err := baseline.Cached("snakepit", func(path string) error { return build(ctx, tree, path, "./cmd/host") })
	if err != nil {
		return nil, err
	}
	bench, err := s.buildBench(ctx, tree)
	if err != nil {
		return nil, err
	}
	return s.startChild(ctx, bench, name, "--program", program, "--set", "env=PYTHONPATH="+filepath.Join(tree, "python", "src"))
}

// buildBench builds today's benchmark in a release's tree, which an overlay leaves unchanged.
func (s *systems) buildBench(ctx context.Context, tree string) (string, error) {
	replace := map[string]string{}
	digest := sha256.New()
	for _, pattern := range []string{folder + "*.go", "integration/internal/release/*"} {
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
	return baseline.Cached(fmt.Sprintf("bench-%.6x", digest.Sum(nil)), func(path string) error {
		overlay := filepath.Join(s.dir, "overlay.json")
		text, _ := json.Marshal(map[string]any{"Replace": replace}) // texts always encode
		if err := os.WriteFile(overlay, text, 0o600); err != nil {
			return err
		}
		return build(ctx, tree, path, "-overlay", overlay, "./"+folder)
	})
}

func build(ctx context.Context, tree, output string, args ...string) error {
	cmd := exec.CommandContext(ctx, "go", append([]string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", output}, args...)...) //nolint:gosec // the project's own packages
	cmd.Dir = tree
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build with release %s, whose names alone the benchmark may use: %w\n%s", baseline, err, out)
	}
	return nil
}
