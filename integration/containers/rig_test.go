//go:build integration && linux

package containers_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/program"
)

// useTools puts Helm and the other tools on the path, and returns their folder.
func useTools(t *testing.T) string {
	t.Helper()
	installed := filepath.Join(program.Root(t), ".bin", "containers")
	if _, err := os.Stat(filepath.Join(installed, ".ready")); err != nil {
		t.Skip("`make test-system` installs the tools, with micromamba")
	}
	t.Setenv("PATH", filepath.Join(installed, "tools", "bin")+":"+os.Getenv("PATH"))
	return installed
}

// rig runs commands in the repository's root, and ends the test when a step fails.
type rig struct{ *testing.T }

func (r rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r rig) contains(got, want string) {
	r.Helper()
	if !strings.Contains(got, want) {
		r.Fatalf("want %q in:\n%s", want, got)
	}
}

func (r rig) decode(text string, into any) {
	r.Helper()
	r.check(json.Unmarshal([]byte(text), into))
}

func (r rig) read(path ...string) string {
	content, err := os.ReadFile(filepath.Join(path...))
	r.check(err)
	return string(content)
}

func (r rig) write(dir, name, content string) string {
	path := filepath.Join(dir, name)
	r.check(os.MkdirAll(filepath.Dir(path), 0o755))
	r.check(os.WriteFile(path, []byte(content), 0o644))
	return path
}

// folder makes an empty folder. The owner and the mode are written as for chown and chmod.
func (r rig) folder(owner, mode string) string {
	dir := r.TempDir()
	r.run("chown", owner, dir)
	r.run("chmod", mode, dir)
	return dir
}

// app returns a copy of packaging/app that answers with version. It imports the package requirement, if there is one.
func (r rig) app(version, requirement string) string {
	dir, sample := r.folder("0", "755"), filepath.Join(program.Root(r), "packaging", "app")
	tools := strings.Replace(r.read(sample, "tools.py"), `"one"`, `"`+version+`"`, 1)
	config := r.read(sample, "snakepit.yaml")
	if requirement != "" {
		tools += "import " + requirement + "\n"
		config = strings.Replace(config, "# requirements", "requirements", 1)
		r.write(dir, "requirements.txt", requirement+"\n")
	}
	r.write(dir, "tools.py", tools)
	r.write(dir, "snakepit.yaml", config+"timing: slow\n")
	return dir
}

// try also works in a test's clean-up.
func (r rig) try(command ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), 10*time.Minute)
	defer cancel()
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir, cmd.Stderr = program.Root(r), &complaint
	cmd.WaitDelay = time.Minute // A child of nsenter outlives it, and keeps the pipes open.
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s%s", command[0], err, out, &complaint)
	}
	return strings.TrimSpace(string(out)), err
}

func (r rig) run(command ...string) string {
	r.Helper()
	out, err := r.try(command...)
	r.check(err)
	return out
}

func (r rig) refused(why string, command ...string) {
	r.Helper()
	_, err := r.try(command...)
	r.contains(fmt.Sprint(err), why)
}

// background starts a command that runs until the test's end. A failed test shows the end of its output.
func (r rig) background(name string, command ...string) *exec.Cmd {
	log, err := os.Create(filepath.Join(r.TempDir(), "log"))
	r.check(err)
	defer log.Close()
	cmd := exec.CommandContext(r.Context(), command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	r.check(cmd.Start())
	r.Cleanup(func() {
		_ = cmd.Wait() // the test's context has killed it
		if out := r.read(log.Name()); r.Failed() && out != "" {
			r.Logf("%s:\n%s", name, out[max(0, len(out)-2000):])
		}
	})
	return cmd
}

func (r rig) eventually(what string, fact func() bool) {
	r.Helper()
	poll := time.NewTicker(300 * time.Millisecond)
	defer poll.Stop()
	for began := time.Now(); !fact(); <-poll.C {
		if time.Since(began) > 3*time.Minute {
			r.Fatalf("waited in vain until %s", what)
		}
	}
}
