package sdk

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
	"github.com/snakepit-go/snakepit/python"
)

// Result is what an installation has done.
type Result struct {
	Environment   string `json:"environment" doc:"folder of the environment; empty if the interpreter isn't in an environment"`
	Python        string `json:"python" doc:"path of the Python that has the SDK"`
	PythonVersion string `json:"python_version" doc:"its version"`
	Version       string `json:"version" doc:"version of the SDK"`
	Before        string `json:"before" doc:"version of the SDK that was there; empty: none"`
	Created       bool   `json:"created" doc:"the environment was made"`
	Installed     bool   `json:"installed" doc:"false: the SDK was there already"`
}

// Install installs the SDK. The name is that of a Python, or of an environment's folder,
// which is made if it doesn't exist; empty: the active environment, else .venv. Progress
// gets a line at each long step.
func Install(ctx context.Context, name string, progress func(line string)) (Result, error) {
	at, err := locate(name)
	if err != nil {
		return Result{}, err
	}
	dir, err := os.MkdirTemp("", "snakepit-sdk-")
	if err != nil {
		return Result{}, errdefs.Wrap(errdefs.StartFailed, err, "unpack the SDK")
	}
	defer func() { _ = os.RemoveAll(dir) }() // what is left there harms nobody
	t := tools{dir: dir, progress: progress}
	if at.dir != "" {
		if err := t.create(ctx, at.dir); err != nil {
			return Result{}, err
		}
	}
	r, err := t.install(ctx, at.python)
	r.Created = at.dir != ""
	return r, err
}

// install installs the SDK for a Python that is there.
func (t tools) install(ctx context.Context, path string) (Result, error) {
	before, err := t.look(ctx, path)
	r := Result{Environment: venv.Of(path), Python: path, PythonVersion: before.Version, Version: before.SDK, Before: before.SDK}
	if err != nil || before.complete() {
		return r, err
	}
	if err := before.taken(path); err != nil {
		return r, err
	}
	if err := t.put(ctx, path, before); err != nil {
		return r, err
	}
	after, err := t.look(ctx, path)
	if err == nil && !after.complete() {
		err = errdefs.New(errdefs.StartFailed, "the SDK is installed for %s, but can't be imported: %s", path, after.Fault)
	}
	if err == nil && after.Pydantic != before.Pydantic {
		t.progress("pydantic " + before.Pydantic + " didn't fit the SDK, and was replaced by " + after.Pydantic)
	}
	r.Version = after.SDK
	r.Installed = true
	return r, err
}

// put installs the wheel with uv if uv made the environment or there is no pip, and otherwise with pip.
func (t tools) put(ctx context.Context, path string, before state) error {
	wheel, err := t.wheel(ctx, path, before.Program)
	if err != nil {
		return err
	}
	wanted := []string{wheel}
	if strings.HasPrefix(before.Pydantic, "2.") {
		// Each pydantic needs one exact pydantic-core. An installer that isn't told of it would replace only the core.
		wanted = append(wanted, "pydantic>=2")
	}
	install := []string{path, "-m", "pip", "install", "--no-input", "--progress-bar", "off"}
	commands := [][]string{slices.Concat(install, wanted)}
	if before.SDK == python.Version() { // pip keeps a package of the same version, whatever its files are
		commands = append(commands, slices.Concat(install, []string{wheel, "--force-reinstall", "--no-deps"}))
		slices.Reverse(commands)
	}
	prefersUV := before.UV || !before.Pip
	if uv, err := exec.LookPath("uv"); err == nil && prefersUV {
		install = []string{uv, "pip", "install", "--python", path}
		commands = [][]string{slices.Concat(install, []string{"--reinstall-package", "snakepit-sdk"}, wanted)}
	} else if !before.Pip {
		if err := t.addPip(ctx, path); err != nil {
			return err
		}
	}
	what := "the SDK " + python.Version()
	if before.Program {
		what += " and this program"
	}
	hint := t.checkGRPCIO(ctx, path, before, install)
	t.progress("installing " + what + " for " + path)
	err = t.runAll(ctx, path, before, commands)
	if e, ok := errors.AsType[*errdefs.Error](err); ok && e.Exit != nil && strings.Contains(strings.Join(e.Exit.Stderr, "\n"), "grpc") {
		e.Hint = cmp.Or(e.Hint, hint)
	}
	return err
}

// runAll runs the installer's commands for the Python at path.
func (t tools) runAll(ctx context.Context, path string, before state, commands [][]string) error {
	for _, command := range commands {
		// The newest packages that the SDK needs would replace a protobuf or a grpcio that fits.
		tail, err := t.run(ctx, command[0], slices.Concat(command[1:], before.pinsFor(command))...)
		if err != nil && len(before.pinsFor(command)) > 0 && ctx.Err() == nil {
			t.progress("that fails with " + strings.Join(before.Pins, " and ") + "; trying again with other versions")
			tail, err = t.run(ctx, command[0], command[1:]...)
		}
		switch {
		case err == nil:
		case slices.ContainsFunc(tail, isManaged):
			return managed(path)
		default:
			return failure(ctx, err, "install the SDK for "+path, command[0], tail)
		}
	}
	return nil
}

// pinsFor returns the pins for a command that resolves the SDK's dependencies, and none for any other.
func (s state) pinsFor(command []string) []string {
	if slices.Contains(command, "--no-deps") {
		return nil
	}
	return s.Pins
}

// isManaged finds what pip and uv say of a system's Python.
func isManaged(line string) bool {
	return strings.Contains(line, "externally-managed-environment") || strings.Contains(line, "externally managed")
}

// wheel builds the SDK's wheel and returns its path. withProgram puts this program into the
// wheel, which is needed if the installed wheel has brought a program. Replacing that wheel removes
// its program, and an older program wouldn't fit the SDK.
func (t tools) wheel(ctx context.Context, path string, withProgram bool) (string, error) {
	source := filepath.Join(t.dir, "source")
	if err := python.Write(source); err != nil {
		return "", errdefs.Wrap(errdefs.StartFailed, err, "unpack the SDK")
	}
	args := []string{filepath.Join(source, "build_wheel.py"), source, t.dir}
	if withProgram {
		own, err := os.Executable()
		if err != nil {
			return "", errdefs.Wrap(errdefs.StartFailed, err, "find this program's executable, to copy it into the environment")
		}
		args = append(args, own)
	}
	if tail, err := t.run(ctx, path, args...); err != nil {
		return "", failure(ctx, err, "build the SDK", path, tail)
	}
	return filepath.Join(t.dir, "snakepit_sdk-"+python.Version()+"-py3-none-any.whl"), nil
}

// addPip installs pip from what Python itself brings.
func (t tools) addPip(ctx context.Context, path string) error {
	if venv.Managed(path) {
		return managed(path)
	}
	tail, err := t.run(ctx, path, "-m", "ensurepip")
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return failure(ctx, err, "install pip", path, tail)
	}
	e := errdefs.New(errdefs.InvalidConfig, "%s has no pip, and can't install it", path)
	e.Exit = &errdefs.Exit{Code: 1, Stderr: tail}
	e.Hint = "install uv, or pip for this Python, and run this again"
	return e
}

// managed is the error of a system's Python, whose packages aren't pip's to install.
func managed(path string) error {
	e := errdefs.New(errdefs.InvalidConfig, "the packages of %s are managed by the system, so pip may not install any (PEP 668)", path)
	e.Hint = "name a folder, in which an environment is made: `snakepit install-sdk .venv`"
	return e
}
