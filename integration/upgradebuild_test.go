//go:build integration && linux

package integration_test

import (
	"bufio"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// endlessUV stands in for uv. It writes its pid to the file installer, and never ends.
const endlessUV = `#!/bin/sh
case "$*" in --version | -V) echo 'uv 0.9.0'; exit ;; esac
echo $$ >"$(dirname "$0")/installer"
exec sleep 600
`

// awaitInstaller returns the process of endlessUV, once it runs.
func (p *place) awaitInstaller(t *testing.T) (installer process) {
	t.Helper()
	file := filepath.Join(p.dir, "fake", "installer")
	eventually(t, "no installer runs", func() (found bool) {
		text, _ := os.ReadFile(file)
		if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
			installer, found = identify(pid)
		}
		return found && installer.alive()
	})
	return installer
}

func TestAHostServesDuringABuildWhichEndsWithTheCommandOrTheHost(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	p := newPlace(t)
	for _, folder := range []string{"fake", "not-installed"} {
		if err := os.Mkdir(filepath.Join(p.dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	p.write(t, "fake/uv", endlessUV)
	if err := os.Chmod(filepath.Join(p.dir, "fake", "uv"), 0o700); err != nil {
		t.Fatal(err)
	}
	p.env = append(p.env, "PATH="+filepath.Join(p.dir, "fake")+":"+os.Getenv("PATH"), "XDG_CACHE_HOME="+filepath.Join(p.dir, "cache"))
	p.write(t, "tools.py", "from snakepit import tool\n@tool\ndef word() -> str: return 'old'\n")
	const configuration = "adapter: tools.py\npool_size: 1\n"
	p.write(t, "snakepit.yaml", configuration)
	s := p.serve(t, filepath.Join(p.dir, "tools.py"), "-c", "snakepit.yaml")
	p.write(t, "snakepit.yaml", configuration+"packages: [./not-installed]\n")
	p.write(t, "not-installed/pyproject.toml", "[project]\nname = 'not-installed'\nversion = '1'\n")

	for _, args := range [][]string{{"upgrade"}, {"reload", "--config"}} {
		cmd := p.command(t.Context(), args...)
		stderr, err := cmd.StderrPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		if line, _ := bufio.NewReader(stderr).ReadString('\n'); !strings.HasPrefix(line, "an environment is being built for pool default") {
			t.Fatalf("%s says %q", args, line)
		}
		installer := p.awaitInstaller(t)
		if got := p.must(t, "call", "word"); !strings.Contains(got, "old") {
			t.Errorf("during %s a call gives %q", args, got)
		}
		if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // it was interrupted
		eventually(t, "the installer still runs", func() bool { return !installer.alive() })
		eventually(t, "the host still tells of a build", func() bool { return !strings.Contains(p.must(t, "status"), "being built") })
		eventually(t, "the new process is still there", func() bool { return len(p.hosts(t)) == 1 })
	}

	if err := s.cmd.Process.Signal(syscall.SIGUSR2); err != nil {
		t.Fatal(err)
	}
	p.awaitInstaller(t)
	if code := s.stop(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d\n%s", code, s.stderr)
	}
	p.wantNobodyLeft(t)
}
