//go:build unix

package uvproject_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/internal/uvproject"
)

// folder makes a folder with app/src, and with files that are written NAME or NAME=CONTENT.
func folder(t *testing.T, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	err := os.MkdirAll(filepath.Join(dir, "app", "src"), 0o700)
	for _, file := range files {
		name, content, _ := strings.Cut(file, "=")
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestNearestProjectCountsIfALockCoversIt(t *testing.T) {
	t.Parallel()
	locked := func(member, lines string) []string {
		lock := "[manifest]\nmembers = [\n    \"" + member + "\",\n    \"root\",\n]\n\n[[package]]\nname = \"shop\"\n" + lines
		return []string{"app/pyproject.toml", "pyproject.toml", "uv.lock=" + lock}
	}
	workspace := locked("shop", `source = { virtual = "app" }`)
	for name, c := range map[string]struct {
		files          []string
		top, dir, root string
	}{
		"no lock":                  {files: []string{"app/pyproject.toml"}, top: "."},
		"its own lock":             {files: []string{"app/pyproject.toml", "app/uv.lock"}, top: "app", dir: "app", root: "app"},
		"a workspace's lock":       {files: workspace, top: ".", dir: "app", root: "."},
		"a member that is copied":  {files: locked("shop", "version = \"1\"\nsource = { directory = \"app\" }"), top: ".", dir: "app", root: "."},
		"a path dependency":        {files: locked("shop2", `source = { editable = "app" }`), top: "."},
		"another project's lock":   {files: []string{"app/pyproject.toml", "pyproject.toml", `uv.lock=source = { virtual = "." }`}, top: "."},
		"a workspace above top":    {files: workspace, top: "app"},
		"a project above top":      {files: []string{"pyproject.toml", "uv.lock"}, top: "app"},
		"a search without any top": {files: []string{"pyproject.toml", "uv.lock"}, dir: ".", root: "."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := folder(t, c.files...)
			path := func(name string) string {
				if name == "" {
					return ""
				}
				return filepath.Join(dir, name)
			}
			want := uvproject.Project{Dir: path(c.dir), Root: path(c.root)}
			if got := uvproject.Around(path("app/src"), path(c.top)); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestAnotherUsersProjectAboveTheCodeDoesNotCount(t *testing.T) {
	t.Parallel()
	dir := folder(t, "pyproject.toml", "uv.lock")
	// The stranger is root, or whoever root gives the file to.
	if file := filepath.Join(dir, "pyproject.toml"); os.Chown(file, os.Geteuid()+1, -1) != nil {
		if err := errors.Join(os.Remove(file), os.Symlink("/etc/passwd", file)); err != nil {
			t.Fatal(err)
		}
	}
	if got := uvproject.Around(filepath.Join(dir, "app"), ""); got.Dir != "" {
		t.Errorf("got %+v", got)
	}
}
