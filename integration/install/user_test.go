//go:build integration && unix

package install_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// commandTimeout bounds one command. Some compile the whole program or download
// packages, on a machine that may be busy.
const commandTimeout = 15 * time.Minute

const adapter = `from snakepit import Adapter, tool


class Words(Adapter):
    @tool
    def count(self, text: str) -> int:
        return len(text.split())
`

// user is someone with an empty home and a folder that has words.py. Downloads are
// shared with the machine's other users.
type user struct {
	home, dir string
	env       []string
}

func newUser(t *testing.T) *user {
	t.Helper()
	base, err := os.MkdirTemp("/tmp", "sp-") //nolint:usetesting // t.TempDir is too long for the sockets below it
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(base) })
	u := &user{home: filepath.Join(base, "home"), dir: filepath.Join(base, "work")}
	for _, dir := range []string{u.home, u.dir} {
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
	}
	write(t, filepath.Join(u.dir, "words.py"), adapter)
	caches, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if !strings.HasPrefix(name, "SNAKEPIT_") && name != "PYTHONPATH" && name != "VIRTUAL_ENV" {
			u.env = append(u.env, variable)
		}
	}
	u.env = append(u.env, "HOME="+u.home, "XDG_CACHE_HOME="+caches, "XDG_STATE_HOME="+u.home, "XDG_RUNTIME_DIR="+base)
	return u
}

// run runs a command in the user's folder and returns what it printed.
func (u *user) run(t *testing.T, name string, args ...string) string {
	t.Helper()
	return runIn(t, u.dir, u.env, name, args...)
}

func runIn(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	var stdout, stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, env, &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, &stdout, &stderr)
	}
	t.Logf("%s of CPU time for %s %s", cmd.ProcessState.UserTime().Round(100*time.Millisecond), filepath.Base(name), strings.Join(args, " "))
	return stdout.String()
}

// wantFirstCall calls a tool in a Python environment.
func (u *user) wantFirstCall(t *testing.T, snakepit, env string) {
	t.Helper()
	got := u.run(t, snakepit, "call", "--set", "python="+env, "--adapter", "words.py", "count", "text=one two two")
	if got != "3\n" {
		t.Errorf("the first call printed %q, want 3", got)
	}
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
