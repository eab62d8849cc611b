package python

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/snakepit-go/snakepit/internal/venv"
)

// environment makes what looks like an environment, with the distributions that it names.
func environment(t *testing.T, dir string, distributions ...string) string {
	t.Helper()
	write(t, filepath.Join(dir, "pyvenv.cfg"), 0o600)
	write(t, filepath.Join(dir, "bin", "python"), 0o700)
	write(t, filepath.Join(dir, "bin", "python3"), 0o700)
	for _, name := range distributions {
		write(t, filepath.Join(dir, "lib", "python3.12", "site-packages", name+"-1.0.dist-info", "METADATA"), 0o600)
	}
	return dir
}

func write(t *testing.T, path string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"), mode); err != nil {
		t.Fatal(err)
	}
}

const sdk = "snakepit_sdk"

// nowhere clears what could name an environment of the machine that runs the test.
func nowhere(t *testing.T) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for _, name := range []string{"VIRTUAL_ENV", "CONDA_PREFIX", "CONDA_DEFAULT_ENV"} {
		t.Setenv(name, "")
	}
	write(t, filepath.Join(dir, "system", "bin", "python3"), 0o700)
	t.Setenv("PATH", filepath.Join(dir, "system", "bin"))
	return dir
}

func TestInterpreterIsTheFirstThatCanBeMeant(t *testing.T) {
	for _, c := range []struct {
		name    string
		arrange func(t *testing.T, dir string) (want string)
		passed  string // below the folder
	}{
		{"python3 on PATH, if there's nothing else", func(_ *testing.T, dir string) string { return dir + "/system/bin/python3" }, ""},
		{".venv in the folder", func(t *testing.T, dir string) string {
			t.Helper()
			return environment(t, dir+"/.venv", sdk) + "/bin/python"
		}, ""},
		{".venv beside the adapter before that in the folder", func(t *testing.T, dir string) string {
			t.Helper()
			environment(t, dir+"/.venv", sdk)
			return environment(t, dir+"/tools/.venv", sdk) + "/bin/python"
		}, ""},
		{"no .venv without the SDK", func(t *testing.T, dir string) string {
			t.Helper()
			environment(t, dir+"/.venv", "numpy")
			return dir + "/system/bin/python3"
		}, ".venv"},
		{"a .venv without the SDK, if there's no other Python", func(t *testing.T, dir string) string {
			t.Helper()
			t.Setenv("PATH", "")
			return environment(t, dir+"/.venv") + "/bin/python"
		}, ""},
		{"the active environment before all, with the SDK or without", func(t *testing.T, dir string) string {
			t.Helper()
			environment(t, dir+"/.venv", sdk)
			t.Setenv("VIRTUAL_ENV", environment(t, dir+"/active"))
			return dir + "/active/bin/python"
		}, ""},
		{"an environment on PATH before .venv", func(t *testing.T, dir string) string {
			t.Helper()
			environment(t, dir+"/.venv", sdk)
			t.Setenv("PATH", environment(t, dir+"/opt", sdk)+"/bin")
			return dir + "/opt/bin/python3"
		}, ""},
		{"conda's base after .venv", func(t *testing.T, dir string) string {
			t.Helper()
			t.Setenv("CONDA_DEFAULT_ENV", "base")
			t.Setenv("CONDA_PREFIX", environment(t, dir+"/conda", sdk))
			t.Setenv("PATH", dir+"/conda/bin")
			return environment(t, dir+"/.venv", sdk) + "/bin/python"
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := nowhere(t)
			want := c.arrange(t, dir)
			got, err := findInterpreter("", dir, []string{filepath.Join(dir, "tools"), dir})
			if err != nil || got.path != want {
				t.Errorf("found %s, %v; want %s", got.path, err, want)
			}
			if passed := filepath.Join(dir, c.passed); c.passed != "" && got.passed != passed {
				t.Errorf("passed %q, want %q", got.passed, passed)
			}
		})
	}
}

// uv and pipx put a link to the program on PATH, and its environment is elsewhere.
func TestProgramsOwnEnvironmentIsFoundThroughLinks(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	env := environment(t, filepath.Join(dir, "tools", "snakepit"), sdk)
	write(t, filepath.Join(env, "bin", "snakepit"), 0o700)
	link := filepath.Join(dir, "snakepit")
	if err := os.Symlink(filepath.Join(env, "bin", "snakepit"), link); err != nil {
		t.Fatal(err)
	}
	followed, err := filepath.EvalSymlinks(env)
	if err != nil {
		t.Fatal(err)
	}
	if got := ownEnvironment(link, nil); got != env && got != followed {
		t.Errorf("found %q, want %s", got, env)
	}
	if got := ownEnvironment(filepath.Join(environment(t, filepath.Join(dir, "bare")), "bin", "snakepit"), nil); got != "" {
		t.Errorf("found %s, which has no SDK", got)
	}
}

func TestMissingSDKIsInstalledWhereWorkersLookForIt(t *testing.T) {
	dir := t.TempDir()
	bare := environment(t, filepath.Join(dir, "with space"))
	write(t, filepath.Join(dir, "system", "bin", "python3"), 0o700)
	write(t, filepath.Join(dir, "system", "lib", "python3.12", "EXTERNALLY-MANAGED"), 0o600)
	write(t, filepath.Join(dir, "own", "bin", "python3"), 0o700)
	system := filepath.Join(dir, "system", "bin", "python3")
	for _, c := range []struct {
		name string
		of   interpreter
		want string
	}{
		{"an environment", interpreter{path: venv.Interpreter(bare)}, "install-sdk " + venv.Quote(bare) + "`"},
		{"a Python of the user's", interpreter{path: filepath.Join(dir, "own", "bin", "python3")}, "install-sdk " + dir + "/own/bin/python3`"},
		{"the system's", interpreter{path: system}, "install-sdk " + dir + "/.venv`"},
		{"the system's, which was named", interpreter{path: system, asked: true}, "set the knob python to " + dir + "/.venv"},
		{"a .venv that was passed", interpreter{path: system, passed: bare}, "install-sdk " + venv.Quote(bare) + "`: without the SDK"},
	} {
		if got := c.of.missing(dir); !contains(got, c.want) {
			t.Errorf("%s: %q doesn't say %q", c.name, got, c.want)
		}
	}
}
