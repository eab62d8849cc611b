package packing

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// origin is what the argument of a deploy means.
type origin struct {
	dir     string // absolute
	config  string // the name of the configuration file in dir; empty: there is none
	adapter string // the Python file that was named, relative to dir; empty: none was
}

func locate(source string) (origin, error) {
	source, err := filepath.Abs(source)
	if err != nil {
		return origin{}, err
	}
	st, err := os.Stat(source)
	switch {
	case err != nil:
		return origin{}, err
	case st.IsDir():
		return origin{dir: source, config: configIn(source)}, nil
	case strings.HasSuffix(source, ".yaml"), strings.HasSuffix(source, ".yml"):
		return origin{dir: filepath.Dir(source), config: filepath.Base(source)}, nil
	case strings.HasSuffix(source, ".py"):
		return locateAround(source)
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s is neither a folder, a YAML file nor a Python file", source)
	e.Hint = "name the folder that has the code"
	return origin{}, e
}

// projectAround returns the root of the workspace or the project that a folder lies in, or else that folder.
// A folder with its own list of requirements stays by itself, as in a pack.
func projectAround(folder string) string {
	if requirements, _ := bundle.ListsIn(folder); requirements != "" {
		return folder
	}
	project := uvproject.Enclosing(folder, "")
	if project != "" {
		_, project = bundle.ListsIn(project) // settings of linters make no project
	}
	return cmp.Or(uvproject.Around(folder, "").Root, project, folder)
}

func locateAround(file string) (origin, error) {
	dir := projectAround(filepath.Dir(file))
	for between := filepath.Dir(file); ; between = filepath.Dir(between) {
		if config := configIn(between); config != "" {
			e := errdefs.New(errdefs.InvalidArguments, "%s has a %s, whose settings a deploy of one file would drop", between, config)
			e.Hint = "deploy that folder"
			return origin{}, e
		}
		if between == dir {
			break
		}
	}
	adapter, err := filepath.Rel(dir, file)
	return origin{dir: dir, adapter: filepath.ToSlash(adapter)}, err
}

// ConfigOf returns the path of the file that Scan takes as ConfigFile; empty: there is none.
func ConfigOf(source string) string {
	from, err := locate(source)
	if err != nil || from.config == "" {
		return ""
	}
	return filepath.Join(from.dir, from.config)
}

func configIn(dir string) string {
	for _, name := range []string{bundle.ConfigFile, "snakepit.yml"} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

// readConfig returns the bundle's ConfigFile. A folder needs none of its own if its adapter was named, or is its only Python file.
func (f *Folder) readConfig(from origin) ([]byte, error) {
	if from.config != "" {
		file, err := f.resolve(from.config, filepath.Join(f.root, from.config))
		if err != nil {
			return nil, err
		}
		return os.ReadFile(file)
	}
	if from.adapter != "" {
		return f.assumeConfig(from.adapter)
	}
	if scripts := f.scripts(); len(scripts) == 1 {
		return f.assumeConfig(scripts[0])
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s has no %s that says which code to run", f.root, bundle.ConfigFile)
	e.Hint = "name the file, as in `snakepit deploy tools.py`, or write one with a line like `adapter: tools.py`"
	if i := slices.IndexFunc(f.LeftOut, func(name string) bool { return strings.HasSuffix(name, ".py") }); i >= 0 {
		e.Hint += fmt.Sprintf("; an ignore file leaves %q out, and a line `!*.py` in %s takes it in", f.LeftOut[i], bundle.IgnoreFile)
	}
	return nil, e
}

func (f *Folder) assumeConfig(adapter string) ([]byte, error) {
	if !f.has(adapter) {
		e := errdefs.New(errdefs.InvalidArguments, "an ignore file leaves %q out", adapter)
		e.Hint = "take it in with a line `!NAME` in " + bundle.IgnoreFile
		return nil, e
	}
	f.Assumed = append([]string{fmt.Sprintf("adapter: %q", adapter)}, f.packageKnobs(adapter)...)
	return []byte(strings.Join(f.Assumed, "\n") + "\n"), nil
}

// has reports whether the bundle has a file.
func (f *Folder) has(name string) bool {
	return slices.ContainsFunc(f.entries, func(e entry) bool { return e.name == name && !e.mode.IsDir() })
}

// UVProjectAbove returns the folder with the uv.lock that covers this folder's code, if the bundle can't have that lock.
func (f *Folder) UVProjectAbove() string {
	if root := uvproject.Around(f.root, "").Root; root != f.root {
		return root
	}
	return ""
}

// packageKnobs returns the lines of a configuration that name the folder's lists of packages.
func (f *Folder) packageKnobs(adapter string) (lines []string) {
	if path.Dir(adapter) != "." && f.has(uvproject.LockFile) {
		return nil // the nodes find its uv project, which may be one member of a workspace
	}
	requirements, project := bundle.ListsAmong(f.root, f.has)
	if requirements != "" {
		lines = append(lines, "requirements: "+filepath.Base(requirements))
	}
	if project != "" {
		lines = append(lines, "project: .")
	}
	return lines
}
