package packing

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/snakepit-go/snakepit/internal/bundle"
	"github.com/snakepit-go/snakepit/internal/uvproject"
	"github.com/snakepit-go/snakepit/proto/errdefs"
)

// locate returns the absolute folder that source means, and the name of its configuration file. The
// name is empty if the folder has none.
func locate(source string) (dir, config string, err error) {
	if source, err = filepath.Abs(source); err != nil {
		return "", "", err
	}
	st, err := os.Stat(source)
	switch {
	case err != nil:
		return "", "", err
	case st.IsDir():
		return source, configIn(source), nil
	case strings.HasSuffix(source, ".yaml"), strings.HasSuffix(source, ".yml"):
		return filepath.Dir(source), filepath.Base(source), nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s is neither a folder nor a YAML file", source)
	e.Hint = "name the folder that has the code"
	return "", "", e
}

// ConfigOf returns the path of the file that Scan takes as ConfigFile; empty: there is none.
func ConfigOf(source string) string {
	dir, name, err := locate(source)
	if err != nil || name == "" {
		return ""
	}
	return filepath.Join(dir, name)
}

func configIn(dir string) string {
	for _, name := range []string{bundle.ConfigFile, "snakepit.yml"} {
		if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
			return name
		}
	}
	return ""
}

// readConfig returns the bundle's ConfigFile. A folder with a single Python file needs none of its own.
func (f *Folder) readConfig(name string) ([]byte, error) {
	if name != "" {
		file, err := f.resolve(name, filepath.Join(f.root, name))
		if err != nil {
			return nil, err
		}
		return os.ReadFile(file)
	}
	if scripts := f.scripts(); len(scripts) == 1 {
		f.Assumed = append([]string{fmt.Sprintf("adapter: %q", scripts[0])}, f.packageKnobs()...)
		return []byte(strings.Join(f.Assumed, "\n") + "\n"), nil
	}
	e := errdefs.New(errdefs.InvalidArguments, "%s has no %s that says which code to run", f.root, bundle.ConfigFile)
	e.Hint = "write one with a line like `adapter: tools.py`"
	if i := slices.IndexFunc(f.LeftOut, func(name string) bool { return strings.HasSuffix(name, ".py") }); i >= 0 {
		e.Hint += fmt.Sprintf("; an ignore file leaves %q out, and a line `!*.py` in %s takes it in", f.LeftOut[i], bundle.IgnoreFile)
	}
	return nil, e
}

// UVProjectAbove returns the folder with the uv.lock that covers this folder's code, if the bundle can't have that lock.
func (f *Folder) UVProjectAbove() string {
	if root := uvproject.Around(f.root, "").Root; root != f.root {
		return root
	}
	return ""
}

// packageKnobs returns the lines of a configuration that name the folder's lists of packages.
func (f *Folder) packageKnobs() (lines []string) {
	has := func(name string) bool {
		return slices.ContainsFunc(f.entries, func(e entry) bool { return e.name == name && !e.mode.IsDir() })
	}
	requirements, project := bundle.ListsAmong(f.root, has)
	if requirements != "" {
		lines = append(lines, "requirements: "+filepath.Base(requirements))
	}
	if project != "" {
		lines = append(lines, "project: .")
	}
	return lines
}
