//go:build unix

package venv_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/venv"
)

// tree makes a folder with empty files that can be executed. Its name has what a glob would take for a pattern.
func tree(t *testing.T, files ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "[env]")
	for _, name := range files {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o700)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// linkTo puts a link to an interpreter into a folder's bin.
func linkTo(t *testing.T, interpreter, dir string) string {
	t.Helper()
	link := venv.Interpreter(dir)
	if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o700), os.Symlink(interpreter, link)); err != nil {
		t.Fatal(err)
	}
	return link
}

func TestEnvironmentIsUsableOnlyIfItsPythonCanBeStarted(t *testing.T) {
	t.Parallel()
	good, locked, dangling := tree(t, "bin/python"), tree(t, "bin/python"), tree(t)
	if err := os.Chmod(venv.Interpreter(locked), 0o600); err != nil {
		t.Fatal(err)
	}
	linkTo(t, "removed", dangling)
	for dir, want := range map[string]bool{good: true, locked: false, dangling: false, tree(t, "bin/python/a"): false, tree(t): false} {
		if venv.Usable(dir) != want {
			t.Errorf("%s is usable: %t", dir, !want)
		}
	}
}

func TestProgramIsOfTheEnvironmentThatItIsInWhereverItsLinkLeads(t *testing.T) {
	t.Parallel()
	system, virtual, conda := tree(t, "bin/python"), tree(t, "pyvenv.cfg"), tree(t, "conda-meta/history")
	for path, want := range map[string]string{
		linkTo(t, venv.Interpreter(system), virtual): virtual,
		filepath.Join(conda, "bin", "python"):        conda,
		filepath.Join(conda, "python.exe"):           conda,
		venv.Interpreter(system):                     "",
		"":                                           "",
	} {
		if got := venv.Of(path); got != want {
			t.Errorf("%s is of %q, want %q", path, got, want)
		}
	}
}

func TestOnlyTheSDKsOwnDistributionCountsAsTheSDK(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]bool{
		"lib/python3.12/site-packages/snakepit_sdk-1.0.dist-info/RECORD":       true,
		"Lib/site-packages/snakepit_sdk-1.0.dist-info/RECORD":                  true,
		"lib/python3.12/site-packages/snakepit-1.0.dist-info/RECORD":           false,
		"lib/python3.12/site-packages/snakepit_sdk_extra-1.0.dist-info/RECORD": false,
		"lib/python3.12/site-packages/snakepit/__init__.py":                    false,
	} {
		if venv.HasSDK(tree(t, file)) != want {
			t.Errorf("with %s it has the SDK: %t", file, !want)
		}
	}
}

func TestSystemsPythonIsManagedAlsoByALinkButNotInAnEnvironment(t *testing.T) {
	t.Parallel()
	system := venv.Interpreter(tree(t, "bin/python", "lib/python3.12/EXTERNALLY-MANAGED"))
	for interpreter, want := range map[string]bool{
		system:                     true,
		linkTo(t, system, tree(t)): true,
		venv.Interpreter(tree(t, "lib64/python3.12/EXTERNALLY-MANAGED")): true,
		linkTo(t, system, tree(t, "pyvenv.cfg")):                         false,
		venv.Interpreter(tree(t, "bin/python")):                          false,
	} {
		if venv.Managed(interpreter) != want {
			t.Errorf("%s is managed: %t", interpreter, !want)
		}
	}
}

func TestActiveEnvironmentIsThatOfTheVariableElseOfThePathButNeverCondasBase(t *testing.T) {
	conda, old := tree(t, "conda-meta/history", "bin/python3"), tree(t, "pyvenv.cfg", "bin/python")
	for _, c := range []struct{ variable, path, condaName, want string }{
		{"chosen", conda + "/bin", "ml", "chosen"},
		{"", conda + "/bin", "ml", conda},
		{"", conda + "/bin", "base", ""},
		{"", old + "/bin", "base", old},
		{"", old + "/bin:" + conda + "/bin", "ml", conda}, // python3 comes before python
		{"", t.TempDir(), "", ""},
	} {
		t.Setenv("VIRTUAL_ENV", c.variable)
		t.Setenv("PATH", c.path)
		t.Setenv("CONDA_DEFAULT_ENV", c.condaName)
		t.Setenv("CONDA_PREFIX", conda+"/")
		if got := venv.Active(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestEnvironmentWithoutPipUninstallsByUv(t *testing.T) {
	t.Parallel()
	withPip := venv.Interpreter(tree(t, "pyvenv.cfg", "lib/python3.12/site-packages/pip-25.dist-info/RECORD"))
	without, system := venv.Interpreter(tree(t, "pyvenv.cfg")), venv.Interpreter(tree(t))
	for interpreter, want := range map[string]string{
		withPip: "'" + withPip + "' -m pip uninstall --yes old",
		system:  "'" + system + "' -m pip uninstall --yes old",
		without: "uv pip uninstall --python '" + without + "' old",
	} {
		if got := venv.Uninstall(interpreter, "old"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestShellReadsAQuotedPathAsItWas(t *testing.T) {
	t.Parallel()
	if got := venv.Quote("/usr/bin/python3.12"); got != "/usr/bin/python3.12" {
		t.Errorf("a plain path is %s", got)
	}
	for _, path := range []string{"my env/python", "it's", `a"b\c`, "$HOME", "*", "a\nb", ""} {
		if got, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", "printf '<%s>' "+venv.Quote(path)).Output(); err != nil || string(got) != "<"+path+">" {
			t.Errorf("%q is read as %s, %v", path, got, err)
		}
	}
}
