//go:build integration && linux

// Package packs_test tests `snakepit pack`, and the programs that carry their Python.
package packs_test

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
)

var binary string

func TestMain(m *testing.M) { os.Exit(program.Run(m, &binary)) }

// place is a folder with a cache of its own. Its scripts have $ROOT, the repository, and snakepit on PATH.
type place struct {
	testing.TB

	dir string
	env []string
}

func newPlace(tb testing.TB) *place {
	tb.Helper()
	p := &place{TB: tb, dir: tb.TempDir()}
	p.env = append(os.Environ(), "SNAKEPIT_ENVIRONMENT_DIR="+p.dir+"/cache", "ROOT="+program.Root(tb),
		"PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "CGO_ENABLED=0")
	tb.Cleanup(func() {
		if left, err := census.Take(p.dir); err != nil || len(left) > 0 {
			tb.Errorf("still running: %v, %v", left, err)
		}
	})
	return p
}

// withPython is newPlace whose scripts have $PYTHON, the folder of a Python that can be moved.
func withPython(tb testing.TB) *place {
	tb.Helper()
	python := cmp.Or(os.Getenv("SNAKEPIT_TEST_MOVABLE_PYTHON"), filepath.Join(program.Root(tb), ".bin", "movable"))
	if _, err := os.Stat(python + "/bin/python3"); err != nil {
		tb.Skipf("%v: run `make movable-python`", err)
	}
	p := newPlace(tb)
	p.env = append(p.env, "PYTHON="+python)
	return p
}

func (p *place) check(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *place) write(name, text string) string {
	p.Helper()
	path := filepath.Join(p.dir, name)
	p.check(os.MkdirAll(filepath.Dir(path), 0o755))
	p.check(os.WriteFile(path, []byte(text), 0o644))
	return path
}

func (p *place) command(script string) *exec.Cmd {
	cmd := exec.CommandContext(p.Context(), "bash", "-ec", script)
	cmd.Dir, cmd.Env = p.dir, p.env
	return cmd
}

// run runs a script that must succeed and print each of wants.
func (p *place) run(script string, wants ...string) string {
	p.Helper()
	out, err := p.command(script).CombinedOutput()
	if err != nil {
		p.Fatalf("%s: %v\n%s", script, err, out)
	}
	for _, want := range wants {
		if !strings.Contains(string(out), want) {
			p.Errorf("%s doesn't print %q:\n%s", script, want, out)
		}
	}
	return string(out)
}

// buildGo builds main.go as a module of a user's, into the file product.
func (p *place) buildGo() {
	p.Helper()
	p.run(`cp "$ROOT/go.mod" "$ROOT/go.sum" .; name=$(go list -m)
		go mod edit -module example.com/product -require "$name@v0.0.0" -replace "$name=$ROOT"; go build -o product .`)
}
