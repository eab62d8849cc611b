// Package arch_test holds the rules about the shape of the project that no linter
// checks for us: which layer may import which, that every package says what it
// is and whom it's for, that new code is private and plain, that no goroutine goes unowned, that tests don't sleep, and that the text
// speaks of the project alone.
//
// Each rule is a function from what it looks at to the faults it found, so that
// planted_test.go can show that it finds them.
package arch_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/snakepit-go/snakepit"

// mustNotReach limits what a package may pull in, however far down.
func mustNotReach() map[string][]string {
	return map[string][]string{
		"host":                          {"os/exec", "github.com/hashicorp/raft", "github.com/hashicorp/go-plugin", "go.etcd.io"},
		"host/client":                   {"github.com/hashicorp", "go.etcd.io", "google.golang.org/grpc/health"}, // a program may have its own health.proto
		"":                              {"os/exec", "github.com/hashicorp", "go.etcd.io"},
		"host/internal/doors/httpapi":   {module + "/internal/fsm", "github.com/hashicorp/go-plugin", "go.etcd.io"},
		"host/internal/doors/mcpserver": {module + "/cluster", "github.com/hashicorp/go-plugin", "go.etcd.io"},
		// Users' tests import it, and shouldn't get what our own tests need.
		"host/snakepittest": {"github.com/google/go-cmp", "pgregory.net/rapid", "github.com/hashicorp/raft", "go.etcd.io"},
		// It's executed again as a process that must stay small.
		"internal/shim": {"google.golang.org", "github.com/hashicorp", "go.etcd.io", "net/http"},
		"plugin":        {module + "/cluster", "github.com/hashicorp/raft"},
		"cluster":       {module + "/plugin", "github.com/hashicorp/go-plugin", "os/exec"},
	}
}

// pkg is what `go list` says about one package.
type pkg struct {
	ImportPath, Name, Dir, Doc         string
	Imports, Deps                      []string
	TestImports, XTestImports          []string
	GoFiles, TestGoFiles, XTestGoFiles []string
	IgnoredGoFiles                     []string // those of other systems and tags
}

// name is the path inside the module.
func (p pkg) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

func (p pkg) generated() bool { return strings.HasPrefix(p.ImportPath, module+"/proto/snakepit/") }

func packages(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-tags", "integration",
		"-json=ImportPath,Name,Dir,Doc,Imports,TestImports,XTestImports,Deps,GoFiles,IgnoredGoFiles,TestGoFiles,XTestGoFiles", module+"/...")
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &complaints)
	}
	var all []pkg
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		switch err := dec.Decode(&p); {
		case errors.Is(err, io.EOF):
			return all
		case err != nil:
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

func TestImportsFollowTheLayers(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, importFaults(p, layers(), mustNotReach()))
	}
}

func TestEveryPackageSaysWhatItIs(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, docFaults(p))
	}
}

func TestNoPromiseIsLeftToTheFullRun(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		report(t, promiseFaults(p))
	}
}

// importFaults finds imports that a package's layer doesn't allow, near and far.
func importFaults(p pkg, all []layer, mustNot map[string][]string) []string {
	own, ok := layerOf(p.name(), all)
	if !ok {
		return []string{fmt.Sprintf("%s: no row in layers has its folder; say which layer it belongs to", p.ImportPath)}
	}
	var faults []string
	for _, imp := range p.Imports {
		if !within(imp, module) {
			continue
		}
		rel := pkg{ImportPath: imp}.name()
		if other, _ := layerOf(rel, all); other.name != own.name && !slices.Contains(own.uses, other.name) {
			faults = append(faults, fmt.Sprintf("%s imports %q of the layer %q; its own layer %q may use %q", p.ImportPath, rel, other.name, own.name, own.uses))
		}
	}
	for _, dep := range p.Deps {
		for _, bad := range mustNot[p.name()] {
			if within(dep, bad) {
				faults = append(faults, fmt.Sprintf("%s reaches %s", p.ImportPath, dep))
			}
		}
	}
	return faults
}

// promiseFaults finds a way for a test of the promises to leave `make test`.
func promiseFaults(p pkg) []string {
	imports := slices.Concat(p.Deps, p.TestImports, p.XTestImports)
	if !within(p.name(), "integration/promises") || !slices.Contains(imports, module+"/internal/slow") {
		return nil
	}
	return []string{p.ImportPath + " imports internal/slow; `make test` runs the test of each promise"}
}

func docFaults(p pkg) []string {
	if p.Doc != "" || len(p.GoFiles) == 0 || p.generated() {
		return nil
	}
	return []string{filepath.Join(p.Dir, "doc.go") + ": no package comment"}
}

// within reports whether an import path is root or lies under it.
func within(path, root string) bool { return path == root || strings.HasPrefix(path, root+"/") }

func report(t *testing.T, faults []string) {
	t.Helper()
	for _, fault := range faults {
		t.Error(fault)
	}
}
