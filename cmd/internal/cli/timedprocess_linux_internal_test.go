//go:build linux

package cli

import (
	"errors"
	"os/exec"
	"testing"
	"time"

	"github.com/snakepit-go/snakepit/host/assembly"
	"github.com/snakepit-go/snakepit/internal/proc"
)

// startInTicks is what macOS tells of a process, on a clock that counts the ticks since the boot as seconds.
func startInTicks(pid int) (time.Time, error) {
	s, err := proc.Read(pid)
	if err != nil || s.Dead() {
		return time.Time{}, proc.ErrGone
	}
	return time.Unix(int64(s.Start), 0), nil
}

func TestWithoutHandlesOnlyTheProcessOfTheRecordIsSignalled(t *testing.T) {
	t.Parallel()
	cmd := exec.CommandContext(t.Context(), "sleep", "600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	pid := cmd.Process.Pid
	start, err := startInTicks(pid)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range []assembly.Record{{PID: pid, StartedAt: start.Add(-time.Millisecond)}, {PID: 0, StartedAt: start}, {PID: -1, StartedAt: start}} {
		if _, err := openTimedProcess(r, startInTicks); !errors.Is(err, proc.ErrGone) {
			t.Errorf("%+v is taken for a live host: %v", r, err)
		}
	}
	host, err := openTimedProcess(assembly.Record{PID: pid, StartedAt: start.Add(time.Millisecond)}, startInTicks)
	if err != nil {
		t.Fatal(err)
	}
	defer host.close()
	earlier := *host
	earlier.start = start.Add(-time.Second)
	if err := earlier.terminate(); !errors.Is(err, proc.ErrGone) || !earlier.exited(0) || host.exited(5*exitPoll) {
		t.Fatalf("the signal for an earlier process with the pid: %v", err)
	}
	if err := host.terminate(); err != nil || !host.exited(time.Minute) {
		t.Errorf("the host doesn't end: %v", err)
	}
}
