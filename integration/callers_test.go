//go:build integration

package integration_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

func TestPythonCallers(t *testing.T) {
	t.Parallel()
	runCallers(t, newPlace(t), "test_client.py", "test_muxes.py", "test_statuses.py", "test_jobs.py")
}

func TestPythonCallersOfTheInterpreter(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	runCallers(t, newPlace(t), "test_interpreter.py")
}

func TestPythonCallersWithHostsOfTheirOwn(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	tree, err := release.Newest().Tree(t.Context(), program.Root(t))
	if err != nil {
		t.Fatal(err)
	}
	p := newPlace(t)
	released := filepath.Join(p.dir, "released")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", released, "./cmd/host")
	build.Dir = tree
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	p.env = append(p.env, "CALLERS_RELEASE="+released)
	runCallers(t, p, "test_hosts.py")
}

func TestPythonCallersBehindNginx(t *testing.T) {
	slow.System(t)
	t.Parallel()
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("nginx isn't installed")
	}
	runCallers(t, newPlace(t), "test_nginx.py")
}

// runCallers runs files of the folder callers with pytest.
func runCallers(t *testing.T, p *place, files ...string) {
	t.Helper()
	args := slices.Concat([]string{"-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider"}, files)
	cmd := exec.CommandContext(t.Context(), program.Python(t), args...)
	cmd.Dir = "callers"
	cmd.Env = slices.Concat(p.env, []string{"CALLERS_PROGRAM=" + binary, "TMPDIR=" + p.dir})
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
