package python_test

import (
	"cmp"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/python"
)

// Every file of the package that git knows, and nothing that Python or a tool has made.
func TestEmbeddedPackageIsTheCommittedOne(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "git", "ls-files", "--cached", "--others", "--exclude-standard", "src/snakepit").Output()
	if err != nil {
		t.Skipf("the source isn't a git checkout: %v", err)
	}
	var want, got []string
	for name := range strings.Lines(string(out)) {
		name = strings.TrimPrefix(strings.TrimSpace(name), "src/snakepit/")
		if _, err := os.Stat(filepath.Join("src", "snakepit", name)); err == nil && filepath.Ext(name) != ".md" {
			want = append(want, name)
		}
	}
	err = fs.WalkDir(python.Package(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			got = append(got, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(slices.Compact(want), got) {
		t.Errorf("embedded:\n%s\ncommitted:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestEnvironmentBuilderIsOneProgramForTheCommandLine(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	request := `{"cache": "c", "lock": "l", "named": false, "requirements": "", "packages": ["a"], "project": "", "script": "",
		"setup": false, "upgrade": false, "sdk": "", "source": ""}`
	interpreter := cmp.Or(os.Getenv("SNAKEPIT_TEST_PYTHON"), "../.venv/bin/python")
	path, err := exec.LookPath(interpreter)
	if err != nil {
		t.Skipf("%v: run `make dev`", err)
	}
	if path, err = filepath.Abs(path); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), path, "-c", python.EnvironmentBuilder(), request)
	cmd.Dir = dir
	if _, err := cmd.StdinPipe(); err != nil { // the end of its input would interrupt the program
		t.Fatal(err)
	}
	if out, err := cmd.CombinedOutput(); err != nil || string(out) != `{"missing": true}` {
		t.Errorf("got %s, %v", out, err)
	}
}

func TestChartHasTheVersionOfTheSDK(t *testing.T) {
	t.Parallel()
	chart, err := os.ReadFile("../packaging/chart/Chart.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"version", "appVersion"} {
		if want := "\n" + key + ": " + python.Version() + "\n"; !strings.Contains(string(chart), want) {
			t.Errorf("Chart.yaml lacks %q: run `make generate`", want)
		}
	}
}

func TestWrittenProjectIsComplete(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "sdk")
	if err := python.Write(dir); err != nil {
		t.Fatal(err)
	}
	project, err := os.ReadFile(filepath.Join(dir, "pyproject.toml"))
	if err != nil {
		t.Fatal(err)
	}
	if want := `version = "` + python.Version() + `"`; !strings.Contains(string(project), want) {
		t.Errorf("pyproject.toml has no %s", want)
	}
	for _, name := range []string{"README.md", "src/snakepit/__init__.py", "src/snakepit/py.typed"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}
