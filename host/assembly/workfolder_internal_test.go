package assembly

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/snakepit-go/snakepit/proto/errdefs"
)

func TestToolsRunWhereTheirRelativePathsAreMeant(t *testing.T) {
	t.Parallel()
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	home, dir := t.TempDir(), adapterFolder(t)
	tools, python := filepath.Join(dir, "tools.py"), filepath.Join(dir, "env")
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
		t.Fatal(err)
	}
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("adapter: tools.py\npython: env\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	plain, named := file("plain.yaml", ""), file("named.yaml", "directory: data\n")
	set := []string{"python=" + python}
	for what, c := range map[string]struct {
		cfg  Config
		want string
	}{
		"a program":                        {Config{Adapter: tools, Set: set}, here},
		"serve":                            {Config{Adapter: tools, Set: set, BesideAdapter: true}, dir},
		"serve, of a module":               {Config{Adapter: "tools", Set: set, BesideAdapter: true}, here},
		"serve, of a program":              {Config{Adapter: "exec:" + filepath.Join(python, "bin/python"), BesideAdapter: true}, here},
		"a file":                           {Config{File: plain}, dir},
		"a file, and an adapter elsewhere": {Config{File: plain, Adapter: tools, BesideAdapter: true}, dir},
		"a file that names one":            {Config{File: named}, filepath.Join(dir, "data")},
		"a flag over it":                   {Config{File: named, Set: []string{"directory=.."}}, filepath.Dir(here)},
		"a variable, with ~":               {Config{Adapter: tools, Set: set, Environ: []string{"SNAKEPIT_DIRECTORY=~", "HOME=" + home}}, home},
	} {
		s, err := loadSettings(c.cfg)
		if err != nil {
			t.Errorf("%s: %v", what, err)
			continue
		}
		command := s.pools[0].Command
		if command.Dir != c.want {
			t.Errorf("%s runs in %s, want %s", what, command.Dir, c.want)
		}
	}
}

func TestAFolderThatToolsCantRunInIsRefused(t *testing.T) {
	t.Parallel()
	dir := adapterFolder(t)
	closed := filepath.Join(dir, "closed")
	if err := os.Mkdir(closed, 0o600); err != nil {
		t.Fatal(err)
	}
	bad := map[string]string{filepath.Join(dir, "nowhere"): "it doesn't exist", filepath.Join(dir, "tools.py"): "it isn't a folder"}
	if os.Geteuid() != 0 { // root enters every folder
		bad[closed] = "permission denied"
	}
	for folder, why := range bad {
		err := Check(Config{Adapter: filepath.Join(dir, "tools.py"), Set: []string{"python=" + filepath.Join(dir, "env"), "directory=" + folder}})
		if errdefs.ReasonOf(err) != errdefs.InvalidConfig || !strings.Contains(err.Error(), folder+": "+why) {
			t.Errorf("%s: %v; want %q", folder, err, why)
		}
	}
}
