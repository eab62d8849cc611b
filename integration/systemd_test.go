//go:build integration && linux

package integration_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/snakepit-go/snakepit"
	"github.com/snakepit-go/snakepit/host/client"
	"github.com/snakepit-go/snakepit/integration/program"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// systemd is a real one, the first process of namespaces of its own, whose only service is what
// `make install` installs.
type systemd struct {
	pid    int    // as the test sees it
	cgroup string // below which all is that it started
}

// bootScript masks what belongs to the machine, then becomes systemd. $1 is a folder with units.
const bootScript = `set -e
mount --make-rprivate /
mount -t proc proc /proc
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib
export container=test SYSTEMD_UNIT_PATH=$1
for systemd in /usr/lib/systemd/systemd /lib/systemd/systemd; do
  [ ! -x $systemd ] || exec $systemd --system --unit=default.target --log-target=null --show-status=no
done`

// bootSystemd skips the test where there's no systemd, or it can't run.
func (p *place) bootSystemd(t *testing.T, units string) *systemd {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("a systemd of its own needs root")
	}
	if _, err := exec.LookPath("systemctl"); err != nil {
		t.Skipf("no systemd is installed: %v", err)
	}
	group := ownCgroup(t)
	folder, err := os.Open(group)
	if err != nil {
		t.Fatal(err)
	}
	defer folder.Close()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.Context()), commandTimeout)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, "unshare", "--fork", "--pid", "--mount", "--net", "--cgroup", "--uts", "--ipc", "--kill-child",
		"sh", "-c", bootScript, "sh", units)
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(folder.Fd())} // so that this is its root
	stderr := new(bytes.Buffer)
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		t.Skipf("no namespaces here: %v", err)
	}
	ended := make(chan struct{})
	var waiting sync.WaitGroup
	waiting.Go(func() {
		_ = cmd.Wait() // the test kills it
		close(ended)
	})
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // and with it all that runs in its PID namespace
		waiting.Wait()
	})
	s := &systemd{cgroup: group}
	eventually(t, "systemd didn't start", func() bool {
		select {
		case <-ended:
			t.Skipf("systemd can't run here: %s", stderr)
		default:
		}
		if below := childrenOf(t, cmd.Process.Pid); len(below) == 1 {
			s.pid = below[0].PID
		}
		return s.pid != 0 && s.command(ctx, "systemctl", "is-active", "default.target").Run() == nil
	})
	return s
}

// ownCgroup makes a cgroup and removes it at the test's end.
func ownCgroup(t *testing.T) string {
	t.Helper()
	mounts, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		t.Fatal(err)
	}
	defer mounts.Close()
	for lines := bufio.NewScanner(mounts); lines.Scan(); {
		mount, kind, _ := strings.Cut(lines.Text(), " - ")
		if !strings.HasPrefix(kind, "cgroup2 ") {
			continue
		}
		group, err := os.MkdirTemp(strings.Fields(mount)[4], "snakepit-test-") //nolint:usetesting // a cgroup, not a folder on a disk
		if err != nil {
			t.Skipf("no cgroup of its own: %v", err)
		}
		t.Cleanup(func() {
			eventually(t, "the cgroup has processes", func() bool { return removeCgroup(group) == nil })
		})
		return group
	}
	t.Skip("no cgroup v2 is mounted")
	return ""
}

// removeCgroup removes a cgroup with those below it.
func removeCgroup(group string) error {
	below, err := os.ReadDir(group)
	if err != nil {
		return err
	}
	for _, entry := range below {
		if entry.IsDir() {
			if err := removeCgroup(filepath.Join(group, entry.Name())); err != nil {
				return err
			}
		}
	}
	return os.Remove(group)
}

func (s *systemd) command(ctx context.Context, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"--all", fmt.Sprintf("--target=%d", s.pid)}, args...)...)
}

func (s *systemd) ctl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := s.command(t.Context(), append([]string{"systemctl"}, args...)...).CombinedOutput()
	if err != nil {
		status, _ := s.command(t.Context(), "systemctl", "status", "snakepit").CombinedOutput() // it fails for a service that does
		t.Fatalf("systemctl %s: %v\n%s%s", strings.Join(args, " "), err, out, status)
	}
	return strings.TrimSpace(string(out))
}

// processes lists what runs in the service's cgroup.
func (s *systemd) processes(t *testing.T) (pids []string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(s.cgroup, "system.slice", "snakepit.service"), func(path string, _ os.DirEntry, err error) error {
		if err == nil && filepath.Base(path) == "cgroup.procs" {
			var text []byte
			text, err = os.ReadFile(path)
			pids = append(pids, strings.Fields(string(text))...)
		}
		if os.IsNotExist(err) { // systemd removes it when it's empty
			return filepath.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pids
}

// installService installs the service and returns the folder with its unit.
func (p *place) installService(t *testing.T) string {
	t.Helper()
	prefix := filepath.Join(p.dir, "opt")
	install := exec.CommandContext(t.Context(), "make", "install", "PROGRAM="+binary, "PREFIX="+prefix)
	install.Dir = program.Root(t)
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	units := filepath.Join(prefix, "lib", "systemd", "system")
	for path, text := range map[string]string{
		filepath.Join(prefix, "etc", "snakepit", "snakepit.yaml"): fmt.Sprintf("adapter: %s:Counters\npython: %s\n", p.adapter(t, "upgrade.py"), program.Python(t)),
		filepath.Join(units, "default.target"):                    "[Unit]\nDefaultDependencies=no\n",
		// It has no user of its own here, and no other units.
		filepath.Join(units, "snakepit.service.d", "test.conf"): fmt.Sprintf("[Unit]\nDefaultDependencies=no\n[Service]\nUser=\nEnvironment=PYTHONPATH=%s\nStandardError=append:%s\n",
			os.Getenv("PYTHONPATH"), filepath.Join(p.dir, "log")),
	} {
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return units
}

// TestUnderSystemdReloadsAndStopsCutNoCallOffAndLeaveNoProcess has systemd stop a host that took
// over from another: it used to kill that one, not being its parent.
func TestUnderSystemdReloadsAndStopsCutNoCallOffAndLeaveNoProcess(t *testing.T) {
	slow.System(t)
	p := newPlace(t)
	s := p.bootSystemd(t, p.installService(t))
	const rounds = 3
	for round := range rounds {
		s.ctl(t, "start", "snakepit")
		socket := s.socket(t)
		var stop atomic.Bool
		var load sync.WaitGroup
		for i := range 4 {
			load.Go(func() {
				if _, err := countUntil(t, socket, fmt.Sprintf("round%d-%d", round, i), &stop); err != nil {
					t.Error(err)
				}
			})
		}
		before := s.ctl(t, "show", "--property=MainPID", "snakepit")
		s.ctl(t, "reload", "snakepit")
		if after := s.ctl(t, "show", "--property=MainPID", "snakepit"); after == before {
			t.Errorf("after a reload systemd still watches %s", after)
		}
		stop.Store(true)
		load.Wait()
		s.stopDuringACall(t, p, socket)
		if left := s.processes(t); len(left) > 0 {
			t.Errorf("round %d: processes %v are left", round, left)
		}
		if t.Failed() {
			log, _ := os.ReadFile(filepath.Join(p.dir, "log")) // there may be none
			t.Fatalf("%s", log)
		}
	}
}

// socket is the host's, as the test can reach it.
func (s *systemd) socket(t *testing.T) string {
	t.Helper()
	found, err := filepath.Glob(fmt.Sprintf("/proc/%d/root/run/snakepit/*/api.sock", s.pid))
	if err != nil || len(found) != 1 {
		t.Fatalf("the host's socket: %q, %v", found, err)
	}
	return found[0]
}

// stopDuringACall stops the service while a call runs, and lets that end.
func (s *systemd) stopDuringACall(t *testing.T, p *place, socket string) {
	t.Helper()
	c, err := client.Dial(t.Context(), socket)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	gate := filepath.Join(p.dir, "gate")
	var calling sync.WaitGroup
	calling.Go(func() {
		got, err := snakepit.Call[string](t.Context(), c, "wait_for", map[string]any{"path": gate})
		if err != nil || got != "there" {
			t.Errorf("the call that ran while the service stopped gave %q, %v", got, err)
		}
	})
	eventually(t, "the call doesn't run", func() bool { return os.Remove(gate+".waiting") == nil })
	s.ctl(t, "stop", "--no-block", "snakepit")
	eventually(t, "the service doesn't stop", func() bool {
		return s.ctl(t, "show", "--property=ActiveState", "--value", "snakepit") != "active"
	})
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	calling.Wait()
	s.ctl(t, "stop", "snakepit")
	if got := s.ctl(t, "show", "--property=Result", "--value", "snakepit"); got != "success" {
		t.Errorf("the service's result is %s", got)
	}
	if err := os.Remove(gate); err != nil {
		t.Fatal(err)
	}
}
