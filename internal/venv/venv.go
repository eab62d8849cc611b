package venv

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"

	"github.com/snakepit-go/snakepit/internal/program"
)

// Interpreter is the path of an environment's Python, whether it's there or not.
func Interpreter(dir string) string {
	if runtime.GOOS != "windows" {
		return filepath.Join(dir, "bin", "python")
	}
	path := filepath.Join(dir, "Scripts", "python.exe")
	if conda := filepath.Join(dir, "python.exe"); !executable(path) && executable(conda) {
		return conda
	}
	return path
}

// Usable reports whether a folder has a Python that can be started.
func Usable(dir string) bool { return executable(Interpreter(dir)) }

// Of returns the environment that a program is installed in, or "" if it's in none. It doesn't follow
// links, because the links of an environment's interpreter lead out of the environment.
func Of(path string) string {
	if path == "" {
		return ""
	}
	for _, dir := range []string{filepath.Dir(filepath.Dir(path)), filepath.Dir(path)} {
		if exists(filepath.Join(dir, "pyvenv.cfg")) || exists(filepath.Join(dir, "conda-meta")) {
			return dir
		}
	}
	return ""
}

// HasSDK reports whether the SDK is installed in an environment.
func HasSDK(dir string) bool { return Has(dir, "snakepit_sdk") }

// Has reports whether a distribution is installed in an environment. Its name is written
// as in the names of files, with underscores.
func Has(dir, distribution string) bool {
	for _, packages := range []string{"lib/*/site-packages", "Lib/site-packages"} {
		found, err := fs.Glob(os.DirFS(dir), packages+"/"+distribution+"-*.dist-info")
		if err == nil && len(found) > 0 {
			return true
		}
	}
	return false
}

// Managed reports whether an interpreter's packages belong to the system's package
// manager, so that pip refuses to install any.
func Managed(interpreter string) bool {
	if Of(interpreter) != "" {
		return false
	}
	paths := []string{interpreter}
	if target, err := filepath.EvalSymlinks(interpreter); err == nil {
		paths = append(paths, target)
	}
	for _, path := range paths {
		root := os.DirFS(filepath.Dir(filepath.Dir(path)))
		for _, pattern := range []string{"lib/python3*/EXTERNALLY-MANAGED", "lib64/python3*/EXTERNALLY-MANAGED"} {
			if found, err := fs.Glob(root, pattern); err == nil && len(found) > 0 {
				return true
			}
		}
	}
	return false
}

// Active returns the environment that the user has activated. That's VIRTUAL_ENV if it's set, and
// otherwise [OnPath]. The result is empty if no environment is active.
func Active() string {
	if dir := os.Getenv("VIRTUAL_ENV"); dir != "" {
		return dir
	}
	return OnPath()
}

// OnPath returns the environment of the first Python in PATH, or "" if it's in none. Conda's base
// environment doesn't count, because it's active wherever conda is set up, without anybody choosing it.
func OnPath() string {
	env := Of(FirstOnPath())
	name := os.Getenv("CONDA_DEFAULT_ENV")
	isCondaBase := name == "base" || name == "root"
	if isCondaBase && env == filepath.Clean(os.Getenv("CONDA_PREFIX")) {
		return ""
	}
	return env
}

// FirstOnPath returns the first python3 in PATH, else the first python, else "".
func FirstOnPath() string {
	for _, name := range []string{"python3", "python"} {
		if path, ok := program.OnPath(name); ok {
			return path
		}
	}
	return ""
}

// Uninstall is the command line that removes a distribution. Environments that uv made have
// no pip.
func Uninstall(interpreter, distribution string) string {
	if env := Of(interpreter); env != "" && !Has(env, "pip") {
		return "uv pip uninstall --python " + Quote(interpreter) + " " + distribution
	}
	return Quote(interpreter) + " -m pip uninstall --yes " + distribution
}

// Quote writes a path as a shell needs it.
func Quote(path string) string {
	if regexp.MustCompile(`^[\w@%+=:,./-]+$`).MatchString(path) {
		return path
	}
	if runtime.GOOS == "windows" {
		return `"` + path + `"`
	}
	return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'"
}

func executable(path string) bool {
	st, err := os.Stat(path)
	return err == nil && program.Executable(st)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
