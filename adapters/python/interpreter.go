package python

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// interpreter is the Python of a worker.
type interpreter struct {
	path  string
	asked bool // it was named
	// passed is an environment that would have come first, had it the SDK.
	passed string
}

// findInterpreter resolves the knob python. If the interpreter that it names doesn't
// exist, no other one replaces it. Without one it takes the active environment, then
// .venv in one of the folders, then the environment that this program is installed in,
// then PATH, then what uv finds. Those between VIRTUAL_ENV and PATH count only with the SDK in them: an
// unrelated environment must not hide a Python that works.
func findInterpreter(asked, dir string, folders []string) (interpreter, error) {
	if asked != "" {
		path, err := resolve(asked, dir)
		return interpreter{path: path, asked: true}, err
	}
	if env := os.Getenv("VIRTUAL_ENV"); env != "" {
		path, err := resolve(env, dir)
		return interpreter{path: path}, err
	}
	onPath, passed := venv.FirstOnPath(), ""
	if env := venv.OnPath(); env != "" && venv.HasSDK(env) {
		return interpreter{path: onPath}, nil
	}
	for _, folder := range folders {
		env := filepath.Join(folder, ".venv")
		switch {
		case !venv.Usable(env):
		case venv.HasSDK(env):
			return interpreter{path: venv.Interpreter(env)}, nil
		case passed == "":
			passed = env
		}
	}
	if own := ownEnvironment(os.Executable()); own != "" {
		return interpreter{path: venv.Interpreter(own), passed: passed}, nil
	}
	switch {
	case onPath != "":
		return interpreter{path: onPath, passed: passed}, nil
	case passed != "":
		return interpreter{path: venv.Interpreter(passed)}, nil
	}
	if path := knownToUV(folders[0]); path != "" {
		return interpreter{path: path}, nil
	}
	return interpreter{}, notFound("neither python3 nor python is on PATH")
}

// knownToUV returns the installed Python that uv would take in a folder, or nothing.
func knownToUV(folder string) string {
	const wait = 10 * time.Second
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	cmd := exec.CommandContext(ctx, "uv", "python", "find")
	cmd.Dir = folder
	found, _ := cmd.Output() // without uv, or without a Python, there is none
	return strings.TrimSpace(string(found))
}

// ownEnvironment is the environment that a program is installed in, if it has the SDK. uv
// and pipx put a link to the program on PATH, so that both ends are looked at.
func ownEnvironment(executable string, err error) string {
	if err != nil {
		return ""
	}
	paths := []string{executable}
	if target, err := filepath.EvalSymlinks(executable); err == nil {
		paths = append(paths, target)
	}
	for _, path := range paths {
		if env := venv.Of(path); env != "" && venv.Usable(env) && venv.HasSDK(env) {
			return env
		}
	}
	return ""
}

// resolve accepts a virtual environment's folder, an executable's path, or a name in
// PATH. A folder is preferred: "env" is a common name of environments, and a program as
// well.
func resolve(asked, dir string) (string, error) {
	p := asked
	if !filepath.IsAbs(p) && dir != "" {
		p = filepath.Join(dir, p)
	}
	if isDir(p) {
		p = venv.Interpreter(p)
	} else if !strings.ContainsAny(asked, `/\`) {
		found, ok := program.OnPath(asked)
		if !ok {
			return "", notFound("Python interpreter " + asked + " isn't on PATH")
		}
		p = found
	}
	if !isExecutable(p) {
		return "", notFound("Python interpreter " + p + " doesn't exist or can't be executed")
	}
	return p, nil
}

func notFound(message string) error {
	return &errdefs.Error{
		Reason: errdefs.InvalidConfig, Message: message,
		Hint: "set the knob python to an interpreter (3.11 or newer) or a virtual environment",
	}
}

func isDir(p string) bool {
	st, err := os.Stat(p)
	return err == nil && st.IsDir()
}

func isExecutable(p string) bool {
	st, err := os.Stat(p)
	return err == nil && program.Executable(st)
}
