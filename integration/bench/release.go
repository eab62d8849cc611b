package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/integration/internal/release"
)

// The releases that some ratios compare with.
const (
	early    release.Release = "e02d0265538ba5c980f5682a3787de71e3f27b80"
	previous release.Release = "0c47ac901cf2a040648d006cecc1e2c86dfb73a8"
)

// previousLoad begins the name of a workload that runs on today's code and on the previous release.
const previousLoad = "beside 0c47ac9: "

// previousWorkloads are plain calls and calls of sessions. Each name ends with that of its ratio.
func previousWorkloads() []workload {
	all := []workload{
		{Name: "small", Callers: 1},
		{Name: "plain", Callers: 64},
		{Name: "sessions", Callers: 64, sessions: 64},
		{Name: "memory", Callers: 64, sessions: 64, remembers: true},
	}
	for i := range all {
		w := &all[i]
		w.Name, w.Size, w.stage = previousLoad+w.Name, 100, previousStage
		w.systems = []string{embedded, previousEmbedded, client, previousClient}
	}
	return all
}

func previousTargets() (all []target) {
	for _, w := range previousWorkloads() {
		name := "previous-" + strings.TrimPrefix(w.Name, previousLoad)
		all = append(all,
			target{name, rate, rowName{w.Name, embedded}, rowName{w.Name, previousEmbedded}},
			target{name + "-client", rate, rowName{w.Name, client}, rowName{w.Name, previousClient}})
	}
	return all
}

// startRelease runs a system with the baseline's program, SDK and Go packages. Only the
// benchmark's own code is today's, so both sides are measured in the same way.
func (s *systems) startRelease(ctx context.Context, baseline release.Release, name string) (system, error) {
	tree, err := baseline.Tree(ctx, ".")
	if err != nil {
		return nil, err
	}
	main := "./cmd/snakepit"
	if baseline == early {
		main = "./cmd/host"
	}
	program, err := baseline.Cached("snakepit", func(path string) error { return build(ctx, tree, path, main) })
	if err != nil {
		return nil, err
	}
	bench, err := s.buildBench(ctx, baseline, tree)
	if err != nil {
		return nil, err
	}
	return s.startChild(ctx, bench, name, "--program", program, "--set", "env=PYTHONPATH="+filepath.Join(tree, "python", "src"))
}

// buildBench builds today's benchmark in a release's tree, which an overlay leaves unchanged.
func (s *systems) buildBench(ctx context.Context, baseline release.Release, tree string) (string, error) {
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
		return fmt.Errorf("build with the release in %s, whose names alone the benchmark may use: %w\n%s", tree, err, out)
	}
	return nil
}
