//go:build integration && linux

package jobbench_test

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"
)

// process is a program that runs until stop, or until the benchmark's end.
type process struct {
	pid  int
	stop func() // sends SIGTERM, and waits for the end
}

// startProcess returns once the program has printed a line.
func startProcess(b *testing.B, path string, args ...string) process {
	b.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(b.Context()))
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Stderr, cmd.WaitDelay, cmd.SysProcAttr = os.Stderr, time.Minute, &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	out, err := cmd.StdoutPipe()
	must(b, err)
	must(b, cmd.Start())
	p := process{cmd.Process.Pid, sync.OnceFunc(func() {
		cancel()
		_ = cmd.Wait() // It has ended by a signal.
	})}
	b.Cleanup(p.stop)
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		b.Fatalf("%s has ended before it was ready: %v", cmd, err)
	}
	return p
}
