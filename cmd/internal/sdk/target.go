package sdk

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/snakepit-go/snakepit/internal/program"
	"github.com/snakepit-go/snakepit/internal/venv"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// target is where the SDK is to be installed.
type target struct {
	python string // the interpreter, by its path
	dir    string // an environment that must be made first; empty: the interpreter is there
}

// interpreterName is what interpreters are called, and environments aren't.
var interpreterName = regexp.MustCompile(`^(python|pypy)[0-9.]*(\.exe)?$`)

// locate finds what a name means: a Python, or the folder of an environment that exists or
// can be made. An empty name is what a worker would get here: the active environment, else
// .venv.
func locate(name string) (target, error) {
	if name == "" {
		name = venv.Active()
		if name == "" {
			name = ".venv"
		}
	}
	path, err := filepath.Abs(name)
	if err != nil {
		return target{}, errdefs.Wrap(errdefs.InvalidConfig, err, "environment %q", name)
	}
	st, err := os.Stat(path)
	switch {
	case err == nil && st.IsDir():
		return folder(path)
	case err == nil && program.Executable(st):
		return target{python: path}, nil
	case err == nil:
		return target{}, errdefs.New(errdefs.InvalidConfig, "%s is neither a folder nor a program", path)
	case !os.IsNotExist(err):
		return target{}, errdefs.Wrap(errdefs.InvalidConfig, err, "environment %s", path)
	case !interpreterName.MatchString(filepath.Base(name)):
		return target{python: venv.Interpreter(path), dir: path}, nil
	case strings.ContainsAny(name, `/\`):
		return target{}, errdefs.New(errdefs.InvalidConfig, "Python interpreter %s doesn't exist", path)
	}
	if found, ok := program.OnPath(name); ok {
		return target{python: found}, nil
	}
	return target{}, errdefs.New(errdefs.InvalidConfig, "Python interpreter %s isn't on PATH", name)
}

// folder takes an environment, or an empty folder to make one in. Any other folder is
// somebody's work, and stays as it is.
func folder(path string) (target, error) {
	if venv.Usable(path) {
		return target{python: venv.Interpreter(path)}, nil
	}
	entries, err := os.ReadDir(path)
	switch inner := filepath.Join(path, ".venv"); {
	case err != nil:
		return target{}, errdefs.Wrap(errdefs.InvalidConfig, err, "environment %s", path)
	case len(entries) == 0:
		return target{python: venv.Interpreter(path), dir: path}, nil
	case venv.Of(venv.Interpreter(path)) != "":
		e := errdefs.New(errdefs.InvalidConfig, "the environment %s has no Python that can be started", path)
		e.Hint = "its Python was removed or replaced: delete the folder, and run this again to make it anew"
		return target{}, e
	default:
		e := errdefs.New(errdefs.InvalidConfig, "%s isn't a Python environment, and isn't empty", path)
		e.Hint = "for an environment in it, run `snakepit install-sdk " + venv.Quote(inner) + "`"
		return target{}, e
	}
}
