package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfigurationIsNamedByArgumentFlagOrVariable(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "a.yaml")
	if err := os.WriteFile(file, []byte("adapter: x.py\nqueue_size: 7\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	variable := []string{"SNAKEPIT_CONFIG=" + file}
	for _, command := range []string{"config show", "config check"} {
		want := map[string]string{"config show": "queue_size: 7", "config check": file + " is fine"}[command]
		for _, c := range []struct {
			args    []string
			environ []string
		}{{[]string{file}, nil}, {[]string{"-c", file}, nil}, {nil, variable}} {
			o := runWithEnv(t.Context(), t, &fakeHost{}, nil, c.environ, append(strings.Fields(command), c.args...)...)
			if o.code != 0 || !strings.Contains(o.stdout, want) || strings.Contains(o.stderr, "no file was given") {
				t.Errorf("%s %v %v: exit %d, %s", command, c.args, c.environ, o.code, o.stderr)
			}
		}
	}
	if o := runWith(t.Context(), t, &fakeHost{}, nil, "config", "show"); o.code != 0 || !strings.Contains(o.stderr, "no file was given, and SNAKEPIT_CONFIG isn't set") {
		t.Errorf("show without a file: exit %d, %s", o.code, o.stderr)
	}
	if o := runWith(t.Context(), t, &fakeHost{}, nil, "config", "check"); o.code != 2 || !strings.Contains(o.stderr, "SNAKEPIT_CONFIG isn't set") {
		t.Errorf("check without a file: exit %d, %s", o.code, o.stderr)
	}
}

func TestAConfigurationInTheCurrentFolderIsNamedButNotRead(t *testing.T) {
	t.Chdir(t.TempDir())
	if o := runWith(t.Context(), t, &fakeHost{}, nil, "serve"); o.code != 2 || strings.Contains(o.stderr, "snakepit.yaml") {
		t.Errorf("without one: exit %d, %s", o.code, o.stderr)
	}
	if err := os.WriteFile("snakepit.yaml", []byte("adapter: x.py\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"serve", "config check"} {
		o := runWith(t.Context(), t, &fakeHost{}, nil, strings.Fields(command)...)
		if o.code != 2 || len(o.launched) > 0 || !strings.Contains(o.stderr, "here is a snakepit.yaml here") {
			t.Errorf("%s: exit %d, %s", command, o.code, o.stderr)
		}
	}
}
