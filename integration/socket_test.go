//go:build integration && linux

package integration_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit/internal/slow"
)

// openFolder is a folder that every user can pass, with a copy of the program.
func openFolder(t *testing.T) (dir, program string) {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "sps-") //nolint:usetesting // t.TempDir is closed to other users
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	text, err := os.ReadFile(binary)
	if err != nil {
		t.Fatal(err)
	}
	program = filepath.Join(dir, "snakepit")
	if err := errors.Join(os.Chmod(dir, 0o755), os.WriteFile(program, text, 0o755)); err != nil {
		t.Fatal(err)
	}
	return dir, program
}

// runAs runs the program as another user, who has a group and no home.
func runAs(t *testing.T, program string, group uint32, args ...string) outcome {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Dir = []string{"NO_COLOR=1"}, "/"
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 54321, Gid: group}}
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return outcome{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
}

// leaveSocket makes the file that a killed host leaves.
func leaveSocket(t *testing.T, path string) {
	t.Helper()
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestAGroupReachesAServiceByItsSocket(t *testing.T) {
	slow.System(t)
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can run a program as another user")
	}
	const members, others = 54322, 54323
	p := newPlace(t)
	folder, program := openFolder(t)
	socket, data := filepath.Join(folder, "s.sock"), filepath.Join(p.dir, "data")
	leaveSocket(t, socket)
	s := p.serve(t, p.adapter(t, "upgrade.py")+":Counters", "--data-dir", data, "-o", "json", "--set", "socket="+socket, "--set", "socket_group=54322")
	ready := decode[readyLine](t, s.ready)
	if ready.Socket != socket {
		t.Errorf("ready at %s, want %s", ready.Socket, socket)
	}
	wantAccess := func(when string) {
		t.Helper()
		if out := runAs(t, program, members, "status", "--host", socket); out.code != 0 {
			t.Errorf("%s: a member: exit %d, %s", when, out.code, out.stderr)
		}
		if out := runAs(t, program, others, "status", "--host", socket); out.code != 1 || !strings.Contains(out.stderr, "permission denied") || !strings.Contains(out.stderr, "socket_group") {
			t.Errorf("%s: another user: exit %d, %s", when, out.code, out.stderr)
		}
		if out := p.run(t, "status", "--data-dir", data); out.code != 0 {
			t.Errorf("%s: the host's own socket: exit %d, %s", when, out.code, out.stderr)
		}
	}
	wantAccess("after the start")

	second := p.run(t, "serve", "--adapter", p.adapter(t, "upgrade.py"), "--data-dir", data+"2", "--set", "socket="+socket)
	if second.code != 1 || !strings.Contains(second.stderr, "another process listens there") {
		t.Errorf("a second host: exit %d, %s", second.code, second.stderr)
	}
	if out := p.run(t, "upgrade", "--data-dir", data); out.code != 0 {
		t.Fatalf("upgrade: exit %d, %s", out.code, out.stderr)
	}
	next := s.nextReady(t)
	wantAccess("after an upgrade")
	p.stopHost(t, next.PID)
	if _, err := os.Lstat(socket); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the socket of a host that was stopped: %v, want it gone", err)
	}
	s.stop(t, syscall.SIGTERM) // it has ended: this reaps it
}
