package python

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// Target is an adapter and the interpreter that runs it.
type Target struct {
	// Adapter is FILE.py, FILE.py:Class, MODULE or MODULE:Class. FILE is relative to
	// Dir.
	Adapter string
	// Interpreter is a Python executable, or a virtual environment's folder. Empty: that of
	// VIRTUAL_ENV, else the first with the SDK of: an environment on PATH, .venv beside the
	// adapter or in Dir, the environment of this program; else python3 in PATH, else uv's.
	Interpreter string
	// Dir is the folder of relative names, and modules are imported from it. Empty: the
	// current directory.
	Dir string
}

// bootstrap starts the SDK. Python has put the working folder at the front of sys.path, as "".
// It goes to the end, so that a file there, like queue.py, hides no module. Then it's checked whose
// package snakepit is: another project has that name too, and a file beside the adapter can have
// it, and their errors would lead nowhere.
const bootstrap = `import sys;"" in sys.path and sys.path.append(sys.path.pop(sys.path.index("")));` + versionCheck +
	`import os,runpy,importlib.util as u;s=u.find_spec("snakepit");f=s and s.origin or sys.exit("snakepit: the Python SDK isn't installed for "+sys.executable);` +
	`w=f.replace("__init__","_worker");w!=f and os.path.exists(w)>=os.path.exists(f) or sys.exit("snakepit: %s hides the Python SDK"%f);` + run

// versionCheck comes before the SDK is imported. So it must be valid in every version of Python.
const versionCheck = `import sys;sys.version_info>=(3,11) or sys.exit("snakepit: Python %s at %s is too old: 3.11 or newer is needed"%(sys.version.split()[0],sys.executable));`

const run = `runpy.run_module("snakepit",run_name="__main__",alter_sys=True)`

// Command returns the command that starts the worker. It checks that file and
// interpreter exist and starts nothing. Errors: invalid_config.
func (t Target) Command() (driver.Command, error) {
	dir, err := filepath.Abs(t.Dir)
	if err != nil {
		dir = "" // the current folder was deleted, which only matters to relative names
	}
	target, err := locate(t.Adapter, dir)
	if err != nil {
		return driver.Command{}, err
	}
	python, err := findInterpreter(t.Interpreter, dir, folders(target, dir))
	if err != nil {
		return driver.Command{}, err
	}
	path := joinPath(dir, absolutePath(os.Getenv("PYTHONPATH")))
	return driver.Command{
		Path:    python.path,
		Args:    []string{"-c", bootstrap, target},
		Env:     []string{"PYTHONPATH=" + path, "PYTHONUNBUFFERED=1"},
		Adapter: t.Adapter,
		Sources: sources(target, dir),
		Hints:   python.hints(dir),
	}, nil
}

// absolutePath is PYTHONPATH for a process in another folder. An empty entry stands for the folder
// of the process, where workers never had modules.
func absolutePath(path string) string {
	var all []string
	for _, entry := range filepath.SplitList(path) {
		if abs, err := filepath.Abs(entry); err == nil && entry != "" {
			all = append(all, abs)
		}
	}
	return strings.Join(all, string(os.PathListSeparator))
}

// File returns the path of the adapter's file; empty for a module.
func File(adapter string) string {
	if file, _, isFile := splitFile(adapter); isFile {
		return file
	}
	return ""
}

// locate checks the file of an adapter and makes its path absolute. A module's name
// isn't checked: only Python can find it.
func locate(adapter, dir string) (string, error) {
	if adapter == "" {
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Message: "no adapter given",
			Hint: "name a file, like digits.py, or a module, like package.module:Class",
		}
	}
	file, class, isFile := splitFile(adapter)
	if !isFile {
		return adapter, nil
	}
	if !filepath.IsAbs(file) && dir == "" {
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Message: "adapter file " + file + " can't be found: the current folder was deleted",
			Hint: "give the file's full path, or start in another folder",
		}
	}
	if !filepath.IsAbs(file) {
		file = filepath.Join(dir, file)
	}
	switch st, err := os.Stat(file); {
	case err != nil:
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Message: "adapter file " + file + " can't be read: " + reason(err),
			Hint: "give the path of a Python file, or a module's name without .py",
		}
	case st.IsDir():
		return "", &errdefs.Error{
			Reason: errdefs.InvalidConfig, Message: "adapter " + file + " is a folder",
			Hint: "give the file in it that has the tools",
		}
	}
	return file + class, nil
}

// sources is the folder or file with the adapter's code: the folder of its file, or its
// module below dir. A module from elsewhere is installed, and its code isn't watched.
func sources(target, dir string) []string {
	file, _, isFile := splitFile(target)
	if isFile {
		return []string{filepath.Dir(file)}
	}
	module, _, _ := strings.Cut(target, ":")
	top, _, _ := strings.Cut(module, ".")
	for _, path := range []string{filepath.Join(dir, top), filepath.Join(dir, top+".py")} {
		if _, err := os.Stat(path); err == nil {
			return []string{path}
		}
	}
	return nil
}

// folders are where an environment of the adapter's own can be: beside its file, and in dir.
func folders(target, dir string) []string {
	if file, _, isFile := splitFile(target); isFile && filepath.Dir(file) != dir {
		return []string{filepath.Dir(file), dir}
	}
	return []string{dir}
}

// splitFile splits FILE.py:Class; class keeps its colon. A name with neither a slash
// nor .py is a module.
func splitFile(adapter string) (file, class string, isFile bool) {
	file = adapter
	if i := strings.LastIndexByte(adapter, ':'); i > 0 && !strings.ContainsAny(adapter[i:], `/\`) {
		file, class = adapter[:i], adapter[i:]
	}
	isFile = strings.HasSuffix(file, ".py") || strings.ContainsAny(file, `/\`)
	return file, class, isFile
}

// reason is an error without the path, which the message has already.
func reason(err error) string {
	if os.IsNotExist(err) {
		return "it doesn't exist"
	}
	if os.IsPermission(err) {
		return "permission denied"
	}
	return err.Error()
}

func joinPath(dir, rest string) string {
	if rest == "" || dir == "" {
		return dir + rest
	}
	return dir + string(os.PathListSeparator) + rest
}
