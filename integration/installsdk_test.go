//go:build integration

package integration_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/integration/internal/release"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

const adder = `from snakepit import tool

@tool
def add(a: int, b: int) -> int:
    return a + b
`

// newShell is a place whose shell finds the program, and Python only in the folders given.
// Packages can't be downloaded there.
func newShell(t *testing.T, folders ...string) *place {
	t.Helper()
	p := newPlace(t)
	p.write(t, "tools.py", adder)
	path := strings.Join(append([]string{filepath.Dir(binary)}, folders...), string(os.PathListSeparator))
	p.env = append(p.env, "PATH="+path, "VIRTUAL_ENV=", "PYTHONPATH=", "CONDA_PREFIX=", "PIP_NO_INDEX=1", "PIP_FIND_LINKS=", "UV_OFFLINE=1")
	return p
}

// environment makes an environment with all that the SDK needs, but without the SDK.
func (p *place) environment(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(p.dir, name)
	out, err := exec.CommandContext(t.Context(), program.Python(t), "-c",
		`import sys, sysconfig, venv; venv.create(sys.argv[1], symlinks=True); print(sysconfig.get_path("purelib"))`, dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	from := strings.TrimSpace(string(out))
	to, err := filepath.Glob(filepath.Join(dir, "lib", "*", "site-packages"))
	if err != nil || len(to) != 1 {
		t.Fatalf("no packages in %s: %v", dir, err)
	}
	packages, err := os.ReadDir(from)
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range packages {
		if strings.Contains(entry.Name(), "snakepit") || strings.HasSuffix(entry.Name(), ".pth") {
			continue
		}
		if err := os.Symlink(filepath.Join(from, entry.Name()), filepath.Join(to[0], entry.Name())); err != nil {
			t.Fatal(err)
		}
	}
	return to[0]
}

// A user pastes what the hint says, and the call works.
func TestHintOfAMissingSDKInstallsItAsItStands(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newShell(t)
	packages := p.environment(t, ".venv")
	failed := p.run(t, "call", "--adapter", "tools.py", "add", "a=1", "b=2")
	hint := regexp.MustCompile("run `([^`]+)`").FindStringSubmatch(failed.stderr)
	if failed.code != 1 || hint == nil {
		t.Fatalf("exit %d, and no command in:\n%s", failed.code, failed.stderr)
	}
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	shell := exec.CommandContext(ctx, "bash", "-c", hint[1])
	shell.Dir, shell.Env = p.dir, p.env
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", hint[1], err, out)
	}
	if o := p.run(t, "call", "--adapter", "tools.py", "add", "a=1", "b=2"); o.stdout != "3\n" {
		t.Errorf("the call printed %q, %s", o.stdout, o.stderr)
	}
	if o := p.run(t, "install-sdk"); o.code != 0 || !strings.Contains(o.stdout, "already") || o.stderr != "" {
		t.Errorf("again: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	// Uninstalling the other project of that name removes this file, and leaves the SDK's record.
	if err := os.Remove(filepath.Join(packages, "snakepit", "__init__.py")); err != nil {
		t.Fatal(err)
	}
	if o := p.run(t, "install-sdk"); o.code != 0 || !strings.Contains(o.stdout, "is installed") {
		t.Errorf("a damaged SDK: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
}

// wheelWithProgram writes a wheel of an earlier SDK that has a program, which prints "old".
const wheelWithProgram = `import sys, zipfile
info, script = "snakepit_sdk-0.0.1.dist-info/", "snakepit_sdk-0.0.1.data/scripts/snakepit"
files = {
    "snakepit/__init__.py": "",
    script: "#!/bin/sh\necho old\n",
    info + "METADATA": "Metadata-Version: 2.1\nName: snakepit-sdk\nVersion: 0.0.1\n",
    info + "WHEEL": "Wheel-Version: 1.0\nGenerator: test\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
}
files[info + "RECORD"] = "".join(name + ",,\n" for name in [*files, info + "RECORD"])
with zipfile.ZipFile(sys.argv[1], "w") as wheel:
    for name, text in files.items():
        wheel.writestr(name, text)
`

func TestAnEnvironmentWithTheProgramKeepsOneThatWorks(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newShell(t)
	p.environment(t, ".venv")
	python, wheel := filepath.Join(p.dir, ".venv", "bin", "python"), filepath.Join(p.dir, "snakepit_sdk-0.0.1-py3-none-any.whl")
	for _, args := range [][]string{{"-c", wheelWithProgram, wheel}, {"-m", "pip", "install", "--no-deps", wheel}} {
		cmd := exec.CommandContext(t.Context(), python, args...)
		cmd.Env = p.env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	if o := p.run(t, "install-sdk"); o.code != 0 {
		t.Fatalf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	want, err := exec.CommandContext(t.Context(), binary, "version").Output()
	if err != nil {
		t.Fatal(err)
	}
	got, err := exec.CommandContext(t.Context(), filepath.Join(p.dir, ".venv", "bin", "snakepit"), "version").CombinedOutput()
	if err != nil || string(got) != string(want) {
		t.Errorf("the program there: %v, %q; want %q", err, got, want)
	}
	if o := p.run(t, "install-sdk"); o.code != 0 || !strings.Contains(o.stdout, "already") {
		t.Errorf("again: exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
}

func TestFailedInstallationShowsWhatPipSays(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newShell(t, filepath.Dir(program.Python(t)))
	o := p.run(t, "install-sdk", "new environment", "-o", "json")
	if o.code != 1 || !strings.Contains(o.stderr, "No matching distribution found") || !strings.HasPrefix(o.stderr, "{") {
		t.Errorf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	_, err := os.Stat(filepath.Join(p.dir, "new environment", "pyvenv.cfg"))
	if err != nil {
		t.Errorf("the environment wasn't made: %v", err)
	}
}

func TestInstallationLeavesOtherFoldersAlone(t *testing.T) {
	t.Parallel()
	p := newShell(t)
	for name, want := range map[string]string{".": ".venv`", "tools.py": "neither a folder nor a program", "python3": "isn't on PATH", "bin/python3": "doesn't exist"} {
		if o := p.run(t, "install-sdk", name); o.code != 1 || !strings.Contains(o.stderr, want) {
			t.Errorf("%s: exit %d, %s; want %q", name, o.code, o.stderr, want)
		}
	}
	if _, err := os.Stat(filepath.Join(p.dir, ".venv")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf(".venv was made, or can't be seen: %v", err)
	}
}

func TestInstallationKeepsAPackageThatFitsAndReplacesAnOlderOne(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for pins, isKept := range map[string]bool{
		"protobuf==5.28.3 pydantic==2.11.7": true, "protobuf==4.25.3": false, "pydantic==2.10.6": false,
	} {
		t.Run(pins, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			python := filepath.Join(p.dir, "env", "bin", "python")
			succeed(t, program.Python(t), "-m", "venv", filepath.Join(p.dir, "env"))
			succeed(t, python, append([]string{"-m", "pip", "install"}, strings.Fields(pins)...)...)
			succeed(t, binary, "install-sdk", python)
			got := succeed(t, python, "-m", "pip", "freeze")
			for pin := range strings.FieldsSeq(pins) {
				if strings.Contains(got, pin) != isKept {
					t.Errorf("the environment has\n%s", got)
				}
			}
			succeed(t, python, "-m", "pip", "check")
		})
	}
}

func TestFailedInstallationLeavesTheLastReleasesSDKWorking(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	tree, err := release.Newest().Tree(t.Context(), program.Root(t))
	if err != nil {
		t.Fatal(err)
	}
	p := newPlace(t)
	python := filepath.Join(p.dir, "env", "bin", "python")
	succeed(t, program.Python(t), "-m", "venv", filepath.Join(p.dir, "env"))
	succeed(t, python, "-m", "pip", "install", filepath.Join(tree, "python"))
	p.env = append(p.env, "PIP_NO_INDEX=1")
	if o := p.run(t, "install-sdk", python); o.code != 1 || !strings.Contains(o.stderr, "No matching distribution") {
		t.Errorf("exit %d, %s; want a failure for a missing package", o.code, o.stderr)
	}
	succeed(t, python, "-c", "import snakepit._worker")
}

// succeed runs a program that must succeed, and returns its output.
func succeed(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", args, err, out)
	}
	return string(out)
}
