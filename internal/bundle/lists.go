package bundle

import (
	"os"
	"path/filepath"
	"regexp"
)

// ListsIn returns the knobs requirements and project for code in a folder that comes without a
// configuration. Each is a path that begins with dir, or empty.
func ListsIn(dir string) (requirements, project string) {
	return ListsAmong(dir, func(name string) bool {
		st, err := os.Stat(filepath.Join(dir, name))
		return err == nil && !st.IsDir()
	})
}

// ListsAmong is ListsIn for those files of the folder that has accepts.
func ListsAmong(dir string, has func(name string) bool) (requirements, project string) {
	switch {
	case has("requirements.txt"):
		requirements = filepath.Join(dir, "requirements.txt")
	case has("pylock.toml"):
		requirements = filepath.Join(dir, "pylock.toml")
	}
	if has("pyproject.toml") && describesProject(filepath.Join(dir, "pyproject.toml")) {
		project = dir
	}
	return requirements, project
}

// describesProject is false for a pyproject.toml that only has the settings of linters and the like.
func describesProject(file string) bool {
	text, _ := os.ReadFile(file) // whoever copies the file reports the error
	return regexp.MustCompile(`\[\s*project\b|dependencies|dependency-groups`).Match(text)
}
