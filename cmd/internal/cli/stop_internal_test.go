//go:build linux

package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/files"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// standIn is a process that has a data directory as a host does, and ends at SIGTERM.
type standIn struct {
	dir    string
	record assembly.Record
	ended  chan struct{}
}

func newStandIn(t *testing.T) *standIn {
	t.Helper()
	s := &standIn{dir: t.TempDir(), ended: make(chan struct{})}
	lock, err := os.Create(filepath.Join(s.dir, "lock"))
	if err != nil {
		t.Fatal(err)
	}
	if err := files.AwaitLock(lock); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sleep", "1000")
	cmd.ExtraFiles = []*os.File{lock}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = lock.Close() // the process has it, as long as it lives
	go func() { _ = cmd.Wait(); close(s.ended) }()
	t.Cleanup(func() { _ = cmd.Process.Kill(); <-s.ended })
	id, err := proc.Identify(cmd.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	s.record = assembly.Record{
		PID: id.PID, Start: id.Start, Boot: proc.BootID(), PIDNamespace: proc.PIDNamespace(), DataDir: s.dir, OwnProcess: true, StartedAt: time.Now(),
	}
	return s
}

func (s *standIn) write(t *testing.T) {
	t.Helper()
	text, err := json.Marshal(s.record)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(s.dir, "host.json"), text, 0o600); err != nil {
		t.Fatal(err)
	}
}

func (s *standIn) alive() bool {
	select {
	case <-s.ended:
		return false
	default:
		return !proc.Gone(proc.ID{PID: s.record.PID, Start: s.record.Start})
	}
}

func TestStopEndsTheHostOfTheDataDirectory(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, {"--force"}, {"--timeout", "10m"}} {
		s := newStandIn(t)
		s.write(t)
		o := runWith(t.Context(), t, &fakeHost{}, nil, append([]string{"stop", "--data-dir", s.dir}, flags...)...)
		if o.code != 0 || !strings.HasPrefix(o.stdout, "stopped pid=") || s.alive() {
			t.Errorf("%q: exit %d, %s%s, alive %v", flags, o.code, o.stdout, o.stderr, s.alive())
		}
	}
}

func TestStopSignalsNoOtherProcess(t *testing.T) {
	t.Parallel()
	elsewhere := t.TempDir()
	for name, c := range map[string]struct {
		change func(r *assembly.Record)
		want   string
	}{
		"a program with a host in it":   {func(r *assembly.Record) { r.OwnProcess = false }, "inside another program, process "},
		"a copy of the directory":       {func(r *assembly.Record) { r.DataDir = elsewhere }, "is a copy"},
		"another container":             {func(r *assembly.Record) { r.PIDNamespace = "pid:[1]" }, "another container"},
		"a pid that was used again":     {func(r *assembly.Record) { r.Start-- }, "hasn't ended in time"},
		"a pid from before the restart": {func(r *assembly.Record) { r.Boot = "another" }, "hasn't ended in time"},
		"a host that stops already":     {func(r *assembly.Record) { r.Stopping = true }, "goes on stopping"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStandIn(t)
			own := s.record
			c.change(&s.record)
			s.write(t)
			s.record = own
			o := runWith(t.Context(), t, &fakeHost{}, nil, "stop", "--data-dir", s.dir, "--timeout", "0.5")
			if o.code != 1 || !strings.Contains(o.stderr, c.want) {
				t.Errorf("exit %d, %s; want %q", o.code, o.stderr, c.want)
			}
			if !s.alive() {
				t.Error("the process was ended all the same")
			}
		})
	}
}

func TestStopWithoutAHostIsNoError(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := runWith(t.Context(), t, &fakeHost{}, nil, "stop")
	if o.code != 0 || !strings.HasPrefix(o.stdout, "no host is running in ") {
		t.Errorf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	if o := runWith(t.Context(), t, &fakeHost{}, nil, "stop", "--data-dir", dir, "-o", "json"); o.code != 0 || !strings.Contains(o.stdout, `"state": "not_running"`) {
		t.Errorf("exit %d, %s%s", o.code, o.stdout, o.stderr)
	}
	for _, flags := range [][]string{{"--data-dir", filepath.Join(dir, "nosuch")}, {"--data-dir", dir, "--instance", "nosuch"}} {
		if o := runWith(t.Context(), t, &fakeHost{}, nil, append([]string{"stop"}, flags...)...); o.code != 1 || !strings.Contains(o.stderr, "there is no data directory") {
			t.Errorf("%q: exit %d, %s%s", flags, o.code, o.stdout, o.stderr)
		}
	}
	if o := runWith(t.Context(), t, &fakeHost{}, nil, "stop", "--host", "/s"); o.code != 2 || !strings.Contains(o.stderr, "--data-dir") {
		t.Errorf("exit %d, %s", o.code, o.stderr)
	}
}
