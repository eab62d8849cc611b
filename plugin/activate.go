package plugin

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/venv"
)

// execPrefix begins the name of an adapter that is a command of the operator's.
const execPrefix = "exec:"

// activateVariable lists the variables that a worker sets by itself if its interpreter turns out to be
// in an environment. The host can't see the interpreter that a wrapper script starts.
const activateVariable = "SNAKEPIT_WORKER_ACTIVATE"

// defaultPath is where programs are searched if PATH isn't set.
const defaultPath = "/bin:/usr/bin"

// activate returns the inherited variables as they are after the Python environment of cmd has been
// activated. They stay as they are for an exec adapter. If cmd.Path is in no environment, they get
// activateVariable.
//
// The result isn't part of Command.Env, because it depends on the host's PATH, and fingerprint
// must be equal for the next host.
func activate(inherited []string, cmd driver.Command) []string {
	if strings.HasPrefix(cmd.Adapter, execPrefix) || !filepath.IsAbs(cmd.Path) {
		return inherited
	}
	dir := venv.Of(cmd.Path)
	if dir == "" {
		names := slices.DeleteFunc([]string{"PATH", "VIRTUAL_ENV", "CONDA_PREFIX", "CONDA_DEFAULT_ENV"}, func(name string) bool {
			return slices.ContainsFunc(cmd.Env, func(kv string) bool { return isVariable(kv, name) })
		})
		return withVariable(inherited, activateVariable, strings.Join(names, ","))
	}
	if _, err := os.Stat(filepath.Join(dir, "pyvenv.cfg")); err != nil {
		return activateConda(inherited, dir)
	}
	env := withFirstOnPath(inherited, filepath.Dir(cmd.Path))
	return withVariable(env, "VIRTUAL_ENV", dir)
}

// activateConda is activate for the conda environment in dir.
func activateConda(inherited []string, dir string) []string {
	folders := []string{filepath.Join(dir, "bin")}
	if runtime.GOOS == "windows" {
		folders = []string{dir, filepath.Join(dir, "Library", "bin"), filepath.Join(dir, "Scripts")}
	}
	env := withFirstOnPath(inherited, folders...)
	env = withoutVariable(env, "VIRTUAL_ENV") // uv would prefer the host's environment to dir
	if valueOf(env, "CONDA_PREFIX") == dir {
		return env
	}
	env = withVariable(env, "CONDA_PREFIX", dir)
	return withVariable(env, "CONDA_DEFAULT_ENV", dir)
}

// withFirstOnPath puts folders at the front of PATH, unless they are there already.
func withFirstOnPath(env []string, folders ...string) []string {
	const separator = string(os.PathListSeparator)
	first := strings.Join(folders, separator)
	path := valueOf(env, "PATH")
	if strings.HasPrefix(path+separator, first+separator) {
		return env
	}
	if path == "" {
		path = defaultPath
	}
	return withVariable(env, "PATH", first+separator+path)
}

func withVariable(env []string, name, value string) []string {
	return append(withoutVariable(env, name), name+"="+value)
}

func withoutVariable(env []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(kv string) bool { return isVariable(kv, name) })
}

// valueOf returns the last value that env has for name, or "" if it has none.
func valueOf(env []string, name string) string {
	for _, kv := range slices.Backward(env) {
		if isVariable(kv, name) {
			return kv[len(name)+len("="):]
		}
	}
	return ""
}

// isVariable reports whether kv sets the variable name. Windows ignores the case of names.
func isVariable(kv, name string) bool {
	key, _, ok := strings.Cut(kv, "=")
	return ok && (key == name || runtime.GOOS == "windows" && strings.EqualFold(key, name))
}
