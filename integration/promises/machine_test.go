//go:build integration && linux

package promises_test

import (
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/integration/census"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/proc"
)

const (
	// patience bounds the wait for a fact. It ends what hangs, and says nothing of how soon the fact is due.
	patience = time.Minute
	// commandTimeout bounds one command. Some compile a program, or download packages.
	commandTimeout = 10 * time.Minute
)

// binary is the built program.
var binary string

func TestMain(m *testing.M) { os.Exit(program.Run(m, &binary)) }

// machine is a folder with all that Snakepit stores, and with a copy of testdata/tools.py.
// Each of its processes has the folder's path in its environment or on its command line.
type machine struct {
	dir             string
	env             []string
	program, python string
	user            *syscall.Credential // nil: the test's own
}

func newMachine(t *testing.T) *machine {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sp-*-m") //nolint:usetesting // t.TempDir is too long for the sockets below it
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	m := &machine{dir: dir, program: binary, python: program.Python(t)}
	t.Cleanup(func() { m.wantNoProcess(t) })
	m.env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "SNAKEPIT_") || strings.HasPrefix(variable, "VIRTUAL_ENV=") || strings.HasPrefix(variable, "CONDA_PREFIX=")
	})
	m.env = append(m.env, "XDG_STATE_HOME="+m.path("state"), "XDG_RUNTIME_DIR="+dir, "TMPDIR="+m.path("tmp"), "NO_COLOR=1")
	must(t, os.Mkdir(m.path("tmp"), 0o700))
	m.write(t, "tools.py", tools(t, "first"))
	return m
}

// tools is the source of testdata/tools.py, whose tool version returns the given text.
func tools(t *testing.T, version string) string {
	t.Helper()
	return strings.Replace(read(t, "testdata/tools.py"), `VERSION = "first"`, `VERSION = "`+version+`"`, 1)
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) write(t *testing.T, name, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(m.path(name)), 0o700))
	must(t, os.WriteFile(m.path(name), []byte(content), 0o600))
}

func (m *machine) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env, cmd.WaitDelay = m.dir, m.env, patience
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: m.user}
	return cmd
}

// run runs a command that has to succeed, and returns its standard output.
func (m *machine) run(t *testing.T, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := m.command(ctx, name, args...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, &stdout, &stderr)
	}
	return stdout.String()
}

// snakepit runs a command of the program, and returns its output without the last newline.
func (m *machine) snakepit(t *testing.T, args ...string) string {
	t.Helper()
	return strings.TrimSuffix(m.run(t, m.program, args...), "\n")
}

// lose kills all processes at one instant, and removes the folder.
func (m *machine) lose(t *testing.T) {
	t.Helper()
	m.killAll(t)
	must(t, os.RemoveAll(m.dir))
}

// killAll first stops the processes, so that none sees another die.
func (m *machine) killAll(t *testing.T) {
	t.Helper()
	eventually(t, "the killed processes end", func() bool {
		var ids []proc.ID
		for _, process := range m.processes(t) {
			ids = append(ids, process.ID)
		}
		held, err := census.Hold(ids...)
		must(t, err)
		defer held.Close()
		held.Signal(syscall.SIGSTOP)
		held.Signal(syscall.SIGKILL)
		held.Ended(patience)
		return len(ids) == 0
	})
}

func (m *machine) processes(t *testing.T) []census.Entry {
	t.Helper()
	found, err := census.Take(m.dir)
	must(t, err)
	return found
}

// wantNoProcess waits until all processes have ended by themselves. Otherwise it fails, and kills them.
func (m *machine) wantNoProcess(t *testing.T) {
	t.Helper()
	if !holdsInTime(func() bool { return len(m.processes(t)) == 0 }) {
		t.Errorf("processes are left: %v", m.processes(t))
		m.killAll(t)
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	if !holdsInTime(holds) {
		t.Fatalf("waited %s in vain until %s", patience, what)
	}
}

func holdsInTime(holds func() bool) bool {
	deadline := time.Now().Add(patience)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !holds() {
		if now := <-tick.C; now.After(deadline) {
			return false
		}
	}
	return true
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %q", err, text)
	}
	return value
}
