//go:build linux

package plugin

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/snakepit-go/snakepit/internal/driver"
	"github.com/snakepit-go/snakepit/internal/shim"
	"github.com/snakepit-go/snakepit/internal/slow"
)

// stuckLog is a log that takes nothing until it's let go.
type stuckLog struct{ letGo chan struct{} }

// Write implements io.Writer.
func (l stuckLog) Write(p []byte) (int, error) {
	<-l.letGo
	return len(p), nil
}

// TestNewsOfOneWorkerDoNotWaitForALog: one goroutine has the news of all workers.
func TestNewsOfOneWorkerDoNotWaitForALog(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	l := NewLauncher(Config{Dir: t.TempDir()})
	log := stuckLog{make(chan struct{})}
	p := newProcess("test", exec.Command("/bin/true"), &workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: log, Level: hclog.Debug})}, l)
	p.logOutput()
	told := make(chan struct{})
	go func() {
		defer close(told)
		s := shimSink{p}
		for range 2 * maxOutput / 5 {
			s.Printed(stderrStream, []byte("line\n"))
		}
		s.Stopped(true)
		s.Frozen(true)
		s.Frozen(false)
		s.Exited(shim.Exit{Left: 1})
	}()
	select {
	case <-told:
	case <-time.After(patience):
		t.Error("the news wait for the log")
	}
	close(log.letGo)
	<-told
	l.wg.Wait()
}

// TestAWorkerThatWasLeftIsNotKilledAnyMore: it's the next host's to judge whether
// it hangs.
func TestAWorkerThatWasLeftIsNotKilledAnyMore(t *testing.T) {
	t.Parallel()
	onEachSpawner(t, func(t *testing.T, l *Launcher) {
		t.Helper()
		l.cfg.ProbeTimeout = time.Millisecond
		runLauncher(t, l)
		p := shell(t, l, "sleep 1000")
		if err := syscall.Kill(p.identity().PID, syscall.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		p.leave()
		p.noteStopped() // news that was on its way
		if p.hungTimer != nil && p.hungTimer.Stop() {
			t.Error("it's to be killed for having been stopped")
		}
		if err := p.Kill(t.Context()); err != nil || isClosed(p.exited) {
			t.Errorf("Kill: %v", err)
		}
	})
}

// fakeChild tells when it's killed.
type fakeChild struct{ killed chan struct{} }

func (fakeChild) identity() driver.Process { return driver.Process{PID: 1 << 30} }
func (fakeChild) signal(signal)            {}
func (c fakeChild) kill()                  { close(c.killed) }

func TestStoppedWorkerIsHungAgainOnceItIsThawed(t *testing.T) {
	t.Parallel()
	l := NewLauncher(Config{Dir: t.TempDir(), ProbeTimeout: time.Hour})
	lines := newLogLines()
	p := newProcess("test", exec.Command("/bin/true"), &workerLog{logger: hclog.New(&hclog.LoggerOptions{Output: lines})}, l)
	c := fakeChild{make(chan struct{})}
	p.setChild(c)
	s := shimSink{p}
	s.Stopped(true)
	s.Frozen(true)
	l.cfg.ProbeTimeout = time.Millisecond
	s.Frozen(false) // which doesn't wake a process that another signal has stopped
	select {
	case <-c.killed:
	case <-time.After(time.Second):
		t.Error("a worker that is still stopped isn't killed")
	}
	l.wg.Wait()
	if n := strings.Count(lines.String(), "is frozen"); n != 1 {
		t.Errorf("the log says %d times that the worker is frozen, want once:\n%s", n, lines)
	}
}
